using Microsoft.Extensions.Time.Testing;

namespace Chronik.Replication.Tests;

/// <summary>The rounds of linearizable reads by themselves: the test is the replica.</summary>
public sealed class ReadRoundsTests : IReadEffects
{
    private static readonly TimeSpan ReadTimeout = new PartitionLimits().ReadIndexTimeout;

    private readonly List<ulong> _asked = [];
    private readonly List<ReadTask> _tasks = [];
    private readonly ReadRounds _rounds;

    public ReadRoundsTests() => _rounds = new ReadRounds(new PartitionLimits(), new FakeTimeProvider(), new NoMeters(), this);

    [Fact]
    public void Reads_that_come_together_share_a_round_and_those_that_come_meanwhile_the_next()
    {
        Reader[] first = [Read(), Read()];
        ulong round = Begin();
        Reader[] second = [Read(), Read()];
        Assert.Empty(_asked);
        _rounds.Answer(round, isCurrent: true);
        Assert.All(first, read => Assert.True(read.IsCurrent));
        Assert.All(second, read => Assert.Null(read.IsCurrent));
        _rounds.Answer(Begin(), isCurrent: true);
        Assert.All(second, read => Assert.True(read.IsCurrent));
        Assert.True(_rounds.IsIdle);
        Assert.DoesNotContain(ReadTask.Ask, _tasks);
    }

    [Fact]
    public void A_failed_round_is_repeated_together_with_the_reads_that_came_meanwhile()
    {
        Reader first = Read();
        ulong round = Begin();
        Reader second = Read();
        _rounds.Answer(round, isCurrent: false);
        Assert.Null(first.IsCurrent);
        _rounds.Answer(Begin(), isCurrent: true);
        Assert.True(first.IsCurrent);
        Assert.True(second.IsCurrent);
    }

    [Fact]
    public void An_answer_to_an_earlier_round_confirms_no_later_read()
    {
        Reader late = Read(waited: ReadTimeout);
        ulong earlier = Begin();
        _rounds.TaskDue(ReadTask.Expire);
        Assert.False(late.IsCurrent);
        Reader next = Read();
        ulong later = Begin();
        _rounds.Answer(earlier, isCurrent: true);
        Assert.Null(next.IsCurrent);
        _rounds.Answer(later, isCurrent: true);
        Assert.True(next.IsCurrent);
    }

    [Fact]
    public void Reads_that_wait_at_the_end_fail()
    {
        Reader asked = Read();
        Begin();
        Reader waiting = Read();
        _rounds.End();
        Assert.False(asked.IsCurrent);
        Assert.False(waiting.IsCurrent);
    }

    void IReadEffects.Ask(ulong round) => _asked.Add(round);

    void IReadEffects.Schedule(ReadTask task, TimeSpan delay) => _tasks.Add(task);

    private Reader Read(TimeSpan waited = default)
    {
        Reader reader = new();
        _rounds.Add(reader, waited);
        return reader;
    }

    /// <summary>Begins the round that is due, and returns its number.</summary>
    private ulong Begin()
    {
        Assert.True(_tasks.Remove(ReadTask.Ask));
        _rounds.TaskDue(ReadTask.Ask);
        ulong round = Assert.Single(_asked);
        _asked.Clear();
        return round;
    }

    private sealed class Reader : IReadSink
    {
        public bool? IsCurrent { get; private set; }

        public void Confirmed(bool isCurrent)
        {
            Assert.Null(IsCurrent);
            IsCurrent = isCurrent;
        }
    }
}
