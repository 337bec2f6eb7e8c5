using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

internal sealed record LetterRow(DeadLetter Letter, ShownRecord Record);

/// <param name="Rows">Newest first.</param>
/// <param name="HasMore">True if older letters may match, too.</param>
/// <param name="Open">Counts the whole topic, whatever the parameters are.</param>
/// <param name="Ends">The end offset of each partition. A change takes them as its parameter "ends", to leave out later letters.</param>
internal sealed record LetterList(IReadOnlyList<LetterRow> Rows, bool HasMore, OpenLetters Open, IReadOnlyList<long> Ends);

/// <summary>Finds the newest letters that match. The browser repeats its request, so the work has limits.</summary>
/// <remarks>
/// The search reads the dead letters backwards from the end of the topic, in rounds that double in size. It keeps one row more than the
/// limit, to learn whether more letters match. The marks say which letters were sent back or dismissed.
/// </remarks>
internal sealed class LetterSearch(LetterChoice choice, LetterMarks marks, RecordFilter filter, SchemaDecoder? schemas)
{
    private const int LettersMax = 100_000;
    private const int BytesMax = 32 << 20;

    // Rows of a list are cut shorter than a single record that the user has opened.
    private readonly RecordViewer _viewer = new(ValueFormats.Auto, ValueFormats.Auto, isOpened: false);
    private long _bytesRead;

    public async Task<(LetterRow[] Rows, bool HasMore)> RunAsync(KafkaCluster cluster, int limit)
    {
        LetterRange all = choice.ToRead(marks);
        LetterRow[] newest = [];
        foreach ((int index, LetterRange round) in all.Newest(LettersMax).Backwards(limit + 1).Index())
        {
            await foreach (List<LetterRow?> rowsRead in round.ReadAsync(cluster, CountBytesAndMatch))
            {
                newest = [.. newest.Concat(rowsRead.OfType<LetterRow>())
                    .OrderByDescending(row => (row.Letter.Timestamp, row.Letter.Offset)).Take(limit + 1)];
                if (index > 0 && _bytesRead > BytesMax) return ([.. newest.Take(limit)], true); // The first round is always read whole.
            }

            if (newest.Length > limit) return (newest[..limit], true);
        }

        return (newest, all.Length > LettersMax);
    }

    private LetterRow? CountBytesAndMatch(int partition, in RecordBatchView batch, in RecordView record)
    {
        _bytesRead += record.Bytes;
        DeadLetter letter = DeadLetter.Read(partition, record);
        if (!choice.Includes(letter, marks)) return null;
        RecordView decoded = schemas is null ? record : schemas.Decode(record);
        if (!filter.IsEmpty && (decoded.IsValueSkipped || !filter.Matches(decoded))) return null;
        ShownRecord shown = _viewer.Show(partition, batch, decoded, isHidden: false, stable: long.MaxValue).DescribedBy(schemas);
        return new LetterRow(letter with { IsHandled = marks.IsMarked(letter) }, shown);
    }
}
