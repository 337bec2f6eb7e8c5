using System.Diagnostics;

namespace Chronik.Hosting;

/// <summary>A record for the producer of these values, with any type of key.</summary>
internal interface IProduce<T>
{
    IReadOnlyList<RecordHeader> Headers { get; }

    DateTimeOffset? Timestamp { get; }

    int? Partition => null;

    DateTimeOffset? DeliverAt => null;

    string? ScheduleId => null;

    string? CancelScheduleId => null;

    ActivityContext TraceContext { get; }

    ValueTask<byte[]?> SerializeAsync(RecordFormat format, RecordContext part);
}
