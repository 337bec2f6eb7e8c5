using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>A gateway whose clock stands still, and a leader that delivers the only partition of topic t to share group g.</summary>
internal sealed class ShareRig : IAsyncDisposable
{
    private readonly GroupDelivery _delivery = new("g", new ShareState(LeaderEpoch.Unknown, KafkaOffset.Zero, []), 0);
    private readonly List<KafkaClient> _clients = [];
    private int _inputs;

    private ShareRig(GatewayHost host, FakeTimeProvider time)
    {
        Host = host;
        Time = time;
        Partition = host.Node.Find(host.Node.CreateTopic("t").Id, 0)!;
        host.Node.Shares = input => OnLeader(_ => Take(input));
    }

    public GatewayHost Host { get; }

    public FakeTimeProvider Time { get; }

    public Partition Partition { get; }

    /// <summary>How many messages the leader has got.</summary>
    public int Inputs => Volatile.Read(ref _inputs);

    public ShareTerms Terms => _delivery.Locks.Terms;

    public bool IsAwaited => _delivery.IsAwaited;

    /// <summary>True makes the leader offer nothing, as on a full disk.</summary>
    public bool HoldsBack { get; set; }

    public long KeptBytes => Host.Services.ShareDispatchers.Memory.Used;

    public static async Task<ShareRig> StartAsync(long memory = 64 << 20)
    {
        FakeTimeProvider time = new();
        return new ShareRig(await GatewayHost.StartAsync(new GatewayLimits { ShareBatchMemory = memory }, time: time), time);
    }

    public static ShareFetchResponse.PartitionData DataOf(ShareFetchResponse response) => response.Responses.Single().Partitions.Single();

    public static byte[] BytesOf(ShareFetchResponse response) => ((MemoryRecords)DataOf(response).Records!).Memory.ToArray();

    public async Task<KafkaClient> ConnectAsync()
    {
        _clients.Add(await Host.ConnectAsync());
        return _clients[^1];
    }

    public async Task ProduceAsync(byte[] batch)
    {
        using KafkaClient producer = await Host.ConnectAsync();
        await producer.CallAsync(KafkaClient.Produce("t", batch), 9);
        OnLeader(_ => { });
    }

    /// <summary>Fetches an exact number of records.</summary>
    /// <param name="released">Offsets to give back first. The member must have fetched before.</param>
    public Task<ShareFetchResponse> FetchAsync(KafkaClient member, int records = 1, int waitMs = 0, params int[] released)
    {
        ShareFetchRequest.FetchPartition partition = new();
        foreach (int offset in released)
            partition.AcknowledgementBatches.Add(new() { FirstOffset = offset, LastOffset = offset, AcknowledgeTypes = [2] });
        ShareFetchRequest request = new()
        {
            GroupId = "g",
            MemberId = "member",
            ShareSessionEpoch = released.Length == 0 ? 0 : 1,
            MaxRecords = records,
            MaxWaitMs = waitMs,
            MinBytes = 1,
            ShareAcquireMode = 1,
            Topics = [new() { TopicId = Partition.Id.Topic.Value, Partitions = [partition] }],
        };
        return member.CallAsync(request, 2);
    }

    public Task UntilWaitingAsync(int fetches) => Eventually.TrueAsync(() =>
    {
        Queues.ShareDispatcher dispatcher = Host.Services.ShareDispatchers.Enter("g");
        Host.Services.ShareDispatchers.Leave(dispatcher);
        return dispatcher.WaitingFetches == fetches;
    });

    /// <summary>Runs an action as the leader, which then offers free records.</summary>
    public void OnLeader(Action<GroupDelivery> action)
    {
        lock (_delivery)
        {
            action(_delivery);
            Offer();
        }
    }

    public ValueTask DisposeAsync()
    {
        foreach (KafkaClient client in _clients) client.Dispose();
        return Host.DisposeAsync();
    }

    private void Offer()
    {
        _delivery.SearchAgain();
        if (!HoldsBack) _delivery.Offer(Partition.View.Log.NextOffset);
    }

    private void Take(ShareInput input)
    {
        _inputs++;
        switch (input)
        {
            case AwaitShares wait:
                _delivery.Locks.Terms = wait.Terms;
                _delivery.Add(wait.Reader);
                Offer();
                if (_delivery.IsWaiting(wait.Reader)) wait.Reader.Offer(KafkaError.None, from: null);
                break;
            case WithdrawReader withdrawn:
                _delivery.Remove(withdrawn.Reader);
                break;
            case AcquireShares acquire:
                _delivery.Remove(acquire.Reader);
                acquire.Answer(_delivery.Locks.Acquire(acquire.Member, acquire.Found, acquire.Most, acquire.IsExact, nowMs: 0));
                break;
            case AcknowledgeShares done:
                _delivery.Locks.TryAcknowledge(done.Member, done.Acknowledgements, nowMs: 0);
                done.Answer(KafkaError.None);
                break;
        }
    }
}
