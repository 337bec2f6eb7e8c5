using Chronik.Gateway.Queues;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>Which fetch of a share group gets a record, and how many messages that costs the leader.</summary>
public sealed class ShareTurnTests
{
    private const int LongMs = 600_000;

    [Fact]
    public async Task A_record_wakes_only_the_fetch_that_has_waited_longest()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        List<Task<ShareFetchResponse>> fetches = await WaitAsync(rig, 5);
        Assert.Equal(1, rig.Inputs);
        foreach ((int i, Task<ShareFetchResponse> fetch) in fetches.Index())
        {
            await rig.ProduceAsync(KafkaClient.Batch("job"));
            Assert.Equal(i, OffsetOf(await fetch));
        }

        Assert.Equal(2 * fetches.Count, rig.Inputs);
    }

    [Fact]
    public async Task Fetches_that_do_not_wait_get_records_while_any_are_free()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        await rig.ProduceAsync(KafkaClient.Batch([.. Enumerable.Repeat("job", 400)]));
        List<KafkaClient> members = [];
        for (int i = 0; i < 8; i++) members.Add(await rig.ConnectAsync());
        List<int> offsets = [];
        while (offsets.Count < 400) offsets.AddRange((await Task.WhenAll(members.Select(one => rig.FetchAsync(one)))).Select(OffsetOf));
        Assert.Equal(Enumerable.Range(0, 400), offsets.Order());
        Assert.All(await Task.WhenAll(members.Select(one => rig.FetchAsync(one))), response => Assert.Empty(response.Responses));

        int inputs = rig.Inputs;
        Assert.Empty((await rig.FetchAsync(members[0])).Responses);
        Assert.Equal(inputs, rig.Inputs); // Running jobs cost an idle fetch nothing.
        Assert.Equal(offsets[0], OffsetOf(await rig.FetchAsync(members[0], released: offsets[0])));
    }

    [Fact]
    public async Task A_fetch_ends_with_its_connection_and_acquires_nothing()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        KafkaClient gone = await rig.ConnectAsync();
        Task lost = rig.FetchAsync(gone, waitMs: LongMs);
        await rig.UntilWaitingAsync(1);
        gone.Dispose();
        await Assert.ThrowsAnyAsync<Exception>(() => lost);
        await rig.UntilWaitingAsync(0);
        await rig.ProduceAsync(KafkaClient.Batch("job"));
        Assert.Equal(1, ShareRig.DataOf(await rig.FetchAsync(await rig.ConnectAsync())).AcquiredRecords.Single().DeliveryCount);
    }

    [Fact]
    public async Task All_waiting_fetches_hear_that_the_leader_has_gone()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        List<Task<ShareFetchResponse>> fetches = await WaitAsync(rig, 3);
        rig.Leader.End();
        Assert.All(await Task.WhenAll(fetches), one => Assert.Equal((short)KafkaError.NotLeaderOrFollower, ShareRig.DataOf(one).ErrorCode));
    }

    [Fact]
    public async Task The_leader_learns_new_settings_from_the_next_fetch()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        KafkaClient member = await rig.ConnectAsync();
        await rig.FetchAsync(member);
        ConfigReplacement config = new(new(ConfigResourceKind.Group, "g"), [new("share.partition.max.record.locks", "100")]);
        await rig.Host.Node.SubmitAsync(new AlterConfigs([config]), Eventually.Timeout);
        Task<ShareFetchResponse> fetch = rig.FetchAsync(member, records: 400, LongMs);
        await rig.UntilWaitingAsync(1);
        await rig.ProduceAsync(KafkaClient.Batch([.. Enumerable.Repeat("job", 400)]));
        Assert.Equal(99, ShareRig.DataOf(await fetch).AcquiredRecords.Single().LastOffset);
    }

    [Fact]
    public async Task A_leader_that_has_held_records_back_is_asked_again()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        KafkaClient member = await rig.ConnectAsync();
        await rig.ProduceAsync(KafkaClient.Batch("job"));
        MemoryDisk disk = (MemoryDisk)rig.Host.Disk;
        disk.Free = 0;
        rig.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Empty((await rig.FetchAsync(member)).Responses);
        disk.Free = 1L << 40;
        rig.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(0, OffsetOf(await rig.FetchAsync(member)));
    }

    [Fact]
    public async Task A_reader_stays_with_the_leader_only_while_members_fetch()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        List<Task<ShareFetchResponse>> fetches = await WaitAsync(rig, 1);
        rig.Time.Advance(3 * ShareDispatchers.SweepInterval);
        await rig.ProduceAsync(KafkaClient.Batch("job"));
        Assert.Equal(0, OffsetOf(await fetches[0]));
        await rig.FetchAsync(await rig.ConnectAsync());
        IShareReader reader = Assert.IsType<AwaitShares>(rig.Leader.Inputs[^1]).Reader;
        rig.Time.Advance(2 * ShareDispatchers.SweepInterval);
        await Eventually.TrueAsync(() => rig.Leader.Inputs[^1] == new WithdrawReader("g", reader));
    }

    private static int OffsetOf(ShareFetchResponse response) => (int)ShareRig.DataOf(response).AcquiredRecords.Single().FirstOffset;

    private static async Task<List<Task<ShareFetchResponse>>> WaitAsync(ShareRig rig, int members)
    {
        List<Task<ShareFetchResponse>> fetches = [];
        while (fetches.Count < members)
        {
            fetches.Add(rig.FetchAsync(await rig.ConnectAsync(), waitMs: LongMs));
            await rig.UntilWaitingAsync(fetches.Count);
        }

        return fetches;
    }
}
