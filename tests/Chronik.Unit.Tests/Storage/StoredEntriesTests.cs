using Chronik.Model;

namespace Chronik.Storage.Tests;

public sealed class StoredEntriesTests
{
    [Fact]
    public void Entries_come_back_as_they_were_added_across_terms_jumps_and_truncations()
    {
        Random random = new(1);
        StoredEntries stored = new();
        List<LogEntry> expected = [];
        for (int step = 0; step < 2_000; step++)
        {
            LogEntry last = expected is [.., var known] ? known : new LogEntry(new LogIndex(100), new Term(1), default, default, default);
            if (random.Next(20) == 0)
            {
                LogIndex from = last.Index + random.Next(-12, 3);
                stored.TruncateFrom(from);
                expected.RemoveAll(entry => entry.Index >= from);
                continue;
            }

            Term term = new(last.Term.Value + (random.Next(10) == 0 ? 1 : 0));
            long offsets = random.Next(10) == 0 ? random.NextInt64(1L << 30) : random.Next(3);
            EntryKind kind = (EntryKind)random.Next((int)EntryKind.Move + 1);
            expected.Add(new LogEntry(last.Index.Next, term, kind, last.NextOffset + offsets, BufferSlice.Empty));
            stored.Add(expected[^1]);
        }

        Assert.Equal(expected, stored);
    }
}
