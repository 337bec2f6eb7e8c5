using Chronik.Model;

namespace Chronik.Broker.Backup;

/// <summary>What commands and other nodes have asked of a partition's backup. Thread-safe.</summary>
internal sealed class BackupRequests
{
    private readonly Lock _lock = new();
    private long _wantedTo;

    /// <summary>The records before this offset do not wait for the upload interval.</summary>
    public KafkaOffset WantedTo => new(Volatile.Read(ref _wantedTo));

    /// <summary>Positions and deletions from before this request do not wait for the upload interval.</summary>
    public FlushRequest LastFlush { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = FlushRequest.None;

    /// <summary>Keys of any partition's objects in which a verification has found damage.</summary>
    public IReadOnlyList<string> DamagedKeys { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>Makes the records before an offset due for upload at once. False if they were due already.</summary>
    public bool TryHurryUploadTo(KafkaOffset end)
    {
        lock (_lock)
        {
            if (end.Value <= _wantedTo) return false;
            Volatile.Write(ref _wantedTo, end.Value);
            return true;
        }
    }
}

/// <summary>A request to store a partition's positions and deletions at once.</summary>
/// <param name="At">The timestamp of the request.</param>
/// <param name="LogStart">The start of the log at that time.</param>
internal sealed record FlushRequest(long At, KafkaOffset LogStart)
{
    public static readonly FlushRequest None = new(long.MinValue, KafkaOffset.Zero);
}
