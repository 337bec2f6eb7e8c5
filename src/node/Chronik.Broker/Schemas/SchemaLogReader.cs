using Chronik.Schemas;

namespace Chronik.Broker.Schemas;

/// <summary>Builds the registry's image from the pages of _schemas.</summary>
/// <param name="warn">Gets a line for a record that is skipped.</param>
internal sealed class SchemaLogReader(Guid topic, Action<string> warn)
{
    private (int Epoch, long TombstonesTo) _source; // Of the last page. It changes with a new leader, and with a compaction.

    public Guid Topic => topic;

    /// <summary>Valid only once the end of the log is reached: a part of a compacted log may show a state that never existed.</summary>
    public RegistryImage Image { get; private set; } = RegistryImage.Empty;

    /// <summary>The offset of the next page.</summary>
    public long Next { get; private set; }

    /// <summary>Sets <see cref="RegistryImage.SkippedIds"/>. The image stays the same object while nothing changes.</summary>
    public RegistryImage SetSkippedIds(int ids)
    {
        Image = Image.WithSkippedIds(ids);
        return Image;
    }

    /// <summary>Applies the page that was read from <see cref="Next"/>. True if it reaches the end of the log.</summary>
    public bool ApplyPage(SchemaPage page)
    {
        // Compaction may have removed the tombstone of a record that is in the image. Only reading from the start forgets that record.
        bool mayLackTombstones = Next > 0 && Next < page.TombstonesTo && _source != (page.Epoch, page.TombstonesTo);
        if (mayLackTombstones)
        {
            Image = RegistryImage.Empty;
            Next = 0;
            return false;
        }

        _source = (page.Epoch, page.TombstonesTo);
        if (page.Records.Count > 0) Image = Image.Apply(page.Records, warn);
        Next = page.Next;
        return Next >= page.End;
    }
}
