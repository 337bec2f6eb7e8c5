using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication.Tests;

public sealed class ReusedWriteTests
{
    private readonly ReusedWrite _writes = new();

    [Fact]
    public void The_object_is_lent_again_only_after_its_own_write_has_ended()
    {
        WalWrite first = _writes.For(1, [Entry(1)]);
        WalWrite second = _writes.For(2, [Entry(2)]);
        Assert.NotSame(first, second);
        _writes.OnWriteEnded(1);
        Assert.Empty(first.Entries);
        Assert.Same(first, _writes.For(3, [Entry(3)]));
        _writes.OnWriteEnded(2);
        Assert.NotSame(first, _writes.For(4, [Entry(4)]));
        Assert.Equal([Entry(2)], second.Entries);
        Assert.Equal([Entry(3)], first.Entries);
    }

    [Fact]
    public void A_write_keeps_its_entries_when_the_step_clears_its_list()
    {
        List<LogEntry> entries = [Entry(1)];
        WalWrite[] writes = [_writes.For(1, entries), _writes.For(2, entries)];
        entries.Clear();
        Assert.All(writes, write => Assert.Equal([Entry(1)], write.Entries));
    }

    private static LogEntry Entry(long index) => new(new LogIndex(index), new Term(1), EntryKind.NoOp, KafkaOffset.Zero, default);
}
