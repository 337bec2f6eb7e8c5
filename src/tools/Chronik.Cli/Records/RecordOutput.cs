using Chronik.Admin;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>Takes the records of all topics of one <c>consume</c>: filters, prints and counts them.</summary>
/// <param name="maxRecords">How many records to print.</param>
internal sealed class RecordOutput(
    RecordPrinter printer, SchemaDecoder schemas, ExplainedFilter filter, Progress progress, long maxRecords, TextWriter errors)
{
    private readonly HashSet<string> _notes = [];
    private bool _hasExplained;

    /// <summary>Topics may be read at the same time. Each holds this lock while it prints.</summary>
    public Lock PrintLock { get; } = new();

    /// <summary>True once the wanted number of records was printed.</summary>
    public bool HasEnough => progress.Records >= maxRecords;

    public void PrintIfMatching(string topic, int partition, in RecordView record)
    {
        schemas.Topic = topic;
        RecordView decoded = schemas.Decode(record);
        if (schemas.AmbiguityWarning is { } note && _notes.Add(note)) errors.WriteLine($"chronik: {note}");
        if (!filter.Matches(decoded)) return;
        printer.Print(topic, partition, record, decoded);
        progress.Add(1);
    }

    public void Flush() => printer.Flush();

    /// <summary>Says once why no record has matched, if that is known.</summary>
    /// <param name="hasReadAll">True if all records of the topics were read.</param>
    public void ExplainNoMatch(bool hasReadAll)
    {
        if (_hasExplained || filter.Explain(hasReadAll) is not { } hint) return;
        _hasExplained = true;
        errors.WriteLine($"chronik: {hint.Text}");
    }
}
