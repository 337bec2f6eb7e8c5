using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>A replica starts with many entries in the WAL.</summary>
public sealed class ReplayTests : ReplicaRig
{
    [Fact]
    public void A_replay_allocates_little_for_each_entry()
    {
        const int Entries = 20_000;
        LeadAlone();
        Answers answers = new();
        for (int i = 0; i < Entries; i++)
        {
            Append(answers, i);
            if (i % 100 < 99) continue;
            RunTasks();
            CompleteWrites();
        }

        Reopen();
        long before = GC.GetAllocatedBytesForCurrentThread();
        LeadAlone();
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal(new KafkaOffset(Entries), _replica.View.HighWatermark);
        long segments = 4 * _replica.View.Log.SizeBytes; // The disk is in memory, too, and its arrays double.
        Assert.InRange(allocated, 0, segments + (100 * Entries));
    }
}
