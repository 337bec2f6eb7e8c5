using Chronik.Broker.Leadership;
using Chronik.Client;
using Chronik.Model;
using static Chronik.Server.Tests.Queues.TestWorker;

namespace Chronik.Server.Tests.Queues;

/// <summary>The locks of our client's jobs, when their leader stops or hands over.</summary>
[Trait("Tier", "2")]
public sealed class MovingLockTests
{
    [Fact]
    public async Task A_job_goes_on_while_the_only_broker_restarts()
    {
        string server = $"127.0.0.1:{FreePort.Next()}";
        await using TestCluster rig = new();
        await rig.StartAloneAsync([("chronik.kafka.listeners", server)]);
        await FillAsync(rig, "long");
        await using TestWorker worker = await JoinAsync(server);
        Job job = await worker.NextAsync();

        await rig.StartAloneAsync([("chronik.kafka.listeners", server)]);

        await worker.AssertLocksHoldAsync();
        await worker.FinishAsync(job);
    }

    [Fact]
    public async Task A_waiting_job_begins_only_if_the_next_leader_has_confirmed_its_lock()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, TestCluster.NoBalancer);
        string server = await FillAsync(cluster, "running\nconfirmed\nunconfirmed");
        LaggingDialer dialer = new(server);
        await using TestWorker worker = await JoinAsync(server, maxJobs: 3, dialer);
        Job running = await worker.NextAsync();

        await MoveLockAsync(cluster, worker, running);
        await worker.AssertLocksHoldAsync();
        Job confirmed = Assert.IsType<Job>(worker.Queue.TryTake(out _));
        Assert.Equal((1L, 1), (confirmed.Record.Offset, confirmed.DeliveryCount));

        // A session begins with a fetch, so the next leader can confirm nothing before that is answered.
        TaskCompletionSource answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        dialer.MayFetch = answered.Task;
        await TransferAsync(cluster);
        await worker.FindLeadersUntilAsync(() => running.Lock.Holder is { } next && next != running.Lock.ConfirmedBy, "the lock moves");
        Assert.Null(worker.Queue.TryTake(out _));
        answered.SetResult();

        Job returned = await worker.NextAsync();
        Assert.Equal((2L, 1), (returned.Record.Offset, returned.DeliveryCount));
        await worker.FinishAsync(running, confirmed, returned);
    }

    [Fact]
    public async Task Old_metadata_after_a_transfer_does_not_release_a_running_job()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, TestCluster.NoBalancer);
        string server = await FillAsync(cluster, "long");
        LaggingDialer dialer = new(server);
        await using TestWorker worker = await JoinAsync(server, maxJobs: 1, dialer);
        Job job = await worker.NextAsync();
        byte[]? beforeTransfer = dialer.LastMetadata;
        await MoveLockAsync(cluster, worker, job);

        dialer.OldMetadata = beforeTransfer;
        await worker.FindLeadersUntilAsync(() => dialer.OldAnswers >= 2, "the member has followed the old metadata, and asks again");

        await worker.AssertLocksHoldAsync();
        dialer.OldMetadata = null;
        await worker.FinishAsync(job);
    }

    /// <summary>Creates the topic with a record for each line. Returns the address of a broker.</summary>
    private static async Task<string> FillAsync(TestCluster cluster, string lines)
    {
        string server = $"{cluster.Hosts[0].KafkaEndpoints[0]}";
        await TestCluster.CreateTopicAsync(cluster.Hosts[0].Node!, Jobs, partitions: 1, (short)cluster.Hosts.Count);
        await RunAsync(server, $"produce {Jobs}", lines);
        return server;
    }

    private static async Task MoveLockAsync(TestCluster cluster, TestWorker worker, Job job)
    {
        ShareLeaderReader? former = job.Lock.ConfirmedBy;
        await TransferAsync(cluster);
        await worker.FindLeadersUntilAsync(() => job.Lock.ConfirmedBy != former, "the next leader confirms the lock");
    }

    private static async Task TransferAsync(TestCluster cluster)
    {
        ChronikHost leader = await cluster.LeaderAsync(Jobs);
        LeaderMove move = new(leader.Node!.Metadata.Topics[Jobs].Id, 0, new NodeId((leader.Node.Id.Value % cluster.Hosts.Count) + 1));
        await Eventually.TrueAsync(async () =>
        {
            await leader.Node.MoveLeadersAsync([move], Eventually.Timeout); // Refused while the successor is not in sync.
            return cluster.Hosts.All(host => host.Node!.Locate(move.Topic, 0)?.Leader == move.To);
        });
    }
}
