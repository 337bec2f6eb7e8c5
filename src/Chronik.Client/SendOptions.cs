namespace Chronik.Client;

/// <summary>What a record has besides its value.</summary>
public sealed class SendOptions
{
    private Dictionary<string, string>? _headers;
    private List<KeyValuePair<string, byte[]?>>? _headerBytes;

    /// <summary>Records with the same key go to the same partition, in the order of the calls. Null means any partition.</summary>
    public string? Key { get; set; }

    /// <summary>The same key as bytes, for one that is not text.</summary>
    public byte[]? KeyBytes { get => RecordText.BytesOf(Key); set => Key = RecordText.Of(value); }

    /// <summary>The record's headers. Their values are written as UTF-8.</summary>
    public IDictionary<string, string> Headers => _headers ??= [];

    /// <summary>Further headers, which follow those. They may repeat a name, and have null as their value.</summary>
    public IList<KeyValuePair<string, byte[]?>> HeaderBytes => _headerBytes ??= [];

    /// <summary>When the broker copies the record to the topic's schedule.target. Fails for a topic without that setting.</summary>
    public DateTimeOffset? DeliverAt { get; set; }

    /// <summary>Names a scheduled record, so that it can be cancelled. It replaces the waiting record with the same id and key.</summary>
    public string? ScheduleId { get; set; }

    /// <summary>Writes only if the key has this version; 0 for a new key. Fails for a topic without key.index=versions.</summary>
    public long? ExpectedVersion { get; set; }

    internal string? CancelledId { get; init; }

    internal string? WhyInvalid()
    {
        if (ScheduleId is "") return $"{nameof(ScheduleId)} must not be empty.";
        if (ExpectedVersion is not null && Key is null) return $"{nameof(ExpectedVersion)} needs a {nameof(Key)}.";
        if (ExpectedVersion is < 0 or long.MaxValue) return $"The expected version is {ExpectedVersion}: use the key's version, or 0.";
        if (_headerBytes?.Exists(header => header.Key is null) == true) return "The name of a header must not be null.";
        return _headers?.ContainsValue(null!) == true ? "The value of a header must not be null." : null;
    }

    internal KeyValuePair<string, byte[]?>[] CopyHeaders() => _headers is null && _headerBytes is null ? [] :
    [
        .. _headers?.Select(header => new KeyValuePair<string, byte[]?>(header.Key, RecordText.BytesOf(header.Value))) ?? [],
        .. _headerBytes?.Select(header => new KeyValuePair<string, byte[]?>(header.Key, header.Value?.ToArray())) ?? [],
    ];
}
