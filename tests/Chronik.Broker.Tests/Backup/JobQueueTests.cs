using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Model;
using Chronik.ObjectStore;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class JobQueueTests : IJobThreads
{
    private readonly FakeTimeProvider _time = new();
    private readonly Queue<Action<CancellationToken>> _running = [];
    private readonly JobQueue _jobs;

    public JobQueueTests() =>
        _jobs = new JobQueue(this, new TransferLimits { Transfers = 4, MemoryBytes = 100 }, _time, new Random(1), (_, _) => { });

    [Theory]
    [InlineData(0, 4)]
    [InlineData(40, 2)]
    [InlineData(500, 1)]
    public void Jobs_overlap_as_far_as_transfers_and_memory_allow(long bytes, int atOnce)
    {
        for (int i = 0; i < 6; i++) _jobs.Offer(new JobLane(() => new Job(_ => JobResult.Waits) { Bytes = bytes }));
        _jobs.Dispatch();
        Assert.Equal(atOnce, _running.Count);

        EndOne();

        Assert.Equal(atOnce, _running.Count);
    }

    [Fact]
    public void Chores_leave_most_transfers_to_uploads()
    {
        JobLane[] chores = [.. Enumerable.Range(0, 100).Select(_ => new JobLane(() => new Job(_ => JobResult.Waits) { IsChore = true }))];
        JobLane[] uploads = [.. Enumerable.Range(0, 100).Select(_ => new JobLane(() => new Job(_ => JobResult.Waits)))];
        foreach (JobLane lane in chores.Concat(uploads)) _jobs.Offer(lane);

        _jobs.Dispatch();

        Assert.Equal((1, 3), (chores.Count(IsRunning), uploads.Count(IsRunning)));

        static bool IsRunning(JobLane lane) => lane.State == LaneState.Running;
    }

    [Fact]
    public void A_refused_job_is_a_problem_until_it_succeeds_after_a_pause()
    {
        int tries = 0;
        JobLane lane = new(() => new Job(_ => ++tries == 1 ? throw new ObjectStoreException("slow down") : JobResult.Waits));
        _jobs.StartAtOnce(lane);
        EndOne();
        _jobs.StartAtOnce(lane);
        Assert.Equal(("slow down", 0), (_jobs.Problem, _running.Count));

        _time.Advance(TimeSpan.FromSeconds(1));
        _jobs.StartAtOnce(lane);
        EndOne();

        Assert.Null(_jobs.Problem);
    }

    [Fact]
    public void A_busy_store_is_a_problem_only_if_it_stays_busy()
    {
        JobLane lane = new(() => new Job(_ => throw new ObjectStoreException("slow down") { IsBusy = true }));
        List<string?> problems = [];
        for (int tries = 0; tries < 4; tries++)
        {
            _jobs.StartAtOnce(lane);
            EndOne();
            problems.Add(_jobs.Problem);
            _time.Advance(TimeSpan.FromSeconds(10));
        }

        Assert.Equal([null, null, null, "slow down"], problems);
    }

    [Fact]
    public void A_backlog_keeps_its_age_while_its_first_part_is_copied()
    {
        BacklogAge age = new(firstLook: 0);
        for (long look = 1; look <= 1_000; look++) age.SampleOldestArrival(KafkaOffset.Zero, new KafkaOffset(look), look);

        Assert.InRange(age.SampleOldestArrival(new KafkaOffset(500), new KafkaOffset(1_000), 1_001), 350, 500);
        Assert.Equal(1_002, age.SampleOldestArrival(new KafkaOffset(1_000), new KafkaOffset(1_000), 1_002));
    }

    void IJobThreads.Start(Action<CancellationToken> work) => _running.Enqueue(work);

    void IJobThreads.Wake()
    {
    }

    private void EndOne()
    {
        _running.Dequeue()(default);
        _jobs.CollectResults();
        _jobs.Dispatch();
    }
}
