using System.Text.Json.Serialization;
using Chronik.Admin;

namespace Chronik.WebConsole;

/// <param name="Value">Null for a header without a value.</param>
internal sealed record ShownHeader(string Name, ShownValue? Value);

/// <param name="Timestamp">In milliseconds since 1970; -1 for none.</param>
internal sealed record ShownRecord(int Partition, long Offset, long Timestamp)
{
    /// <summary>Null for a record without a key.</summary>
    public ShownValue? Key { get; init; }

    /// <summary>Null for a tombstone, which deletes its key from a compacted topic.</summary>
    public ShownValue? Value { get; init; }

    /// <summary>The first headers.</summary>
    public IReadOnlyList<ShownHeader> Headers { get; init; } = [];

    public int HeaderCount { get; init; }

    /// <summary>
    /// committed or aborted; pending behind the first open transaction, where consumers with read_committed wait.
    /// Null outside transactions.
    /// </summary>
    public string? Transaction { get; init; }

    /// <summary>commit or abort for the marker that ends a transaction; null for a record of a client.</summary>
    public string? Marker { get; init; }

    /// <summary>The record's value in each column of the search, if it has that field.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, ShownValue>? Fields { get; init; }

    /// <summary>In an export, the record's line; empty to leave the record out.</summary>
    internal byte[]? Line { get; init; }

    /// <summary>Names the schemas of the record that a decoder has just decoded.</summary>
    internal ShownRecord DescribedBy(SchemaDecoder? schemas) =>
        schemas is null ? this : this with { Key = schemas.Describe(Key, isKey: true), Value = schemas.Describe(Value, isKey: false) };
}

/// <summary>The range of a search, as positions or bookmarks. Null leaves the parameter of the same name in force.</summary>
internal sealed record SearchRange(string? From = null, string? To = null);

/// <summary>How far a search has read.</summary>
/// <param name="Read">How many offsets are done.</param>
/// <param name="Left">How many offsets of the range are left.</param>
/// <param name="Bytes">How many bytes the search has fetched.</param>
/// <param name="Next">The bookmark to continue with: as from if the oldest records come first, otherwise as to.</param>
/// <param name="End">The bookmark of the range's end. As from, it gives the records that have arrived since.</param>
/// <param name="Unavailable">The partitions that could not be read. Their records are missing, also in the counts.</param>
internal sealed record SearchProgress(long Read, long Left, long Bytes, string Next, string End, IReadOnlyList<int> Unavailable)
{
    /// <summary>Why the search has ended: done, records, bytes, time or error. Null while it runs.</summary>
    public string? Ended { get; init; }

    /// <summary>The limit that has ended the search, with its key; or the error.</summary>
    public string? Why { get; init; }

    /// <summary>In the last line: why no record has matched, if that is known. It is only about the records of this request.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public FilterHint? Hint { get; init; }

    /// <summary>The names of the columns: fields of the filter, then those of the parameter columns.</summary>
    public IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>In the last line: some fields that the found records have.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Fields { get; init; }
}

/// <summary>A line of a search's answer. It has one of its two fields.</summary>
internal sealed record SearchLine(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ShownRecord? Record = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] SearchProgress? Progress = null);
