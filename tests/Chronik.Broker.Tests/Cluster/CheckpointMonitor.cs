using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>
/// Reads the checkpoints that a node writes for a group, once they would survive a power failure: after a rename, the folder must still be
/// synced. Faults of the disk have the same effect as without this class.
/// </summary>
internal sealed class CheckpointMonitor : IDisposable
{
    private const string Folder = "/data/checkpoints";
    private const int VersionAt = 4;
    private const int NextOffsetAt = 56;
    private const int LogEndAt = 96; // After the header. The older version has the next offset there.

    private readonly MemoryDisk _disk;
    private readonly string _path;
    private readonly Func<long, DiskOperation, string, Exception?>? _fault;
    private long _next = -1;
    private long _logEnd = -1;

    public CheckpointMonitor(MemoryDisk disk, PartitionId partitionId)
    {
        _disk = disk;
        _path = $"{Folder}/{partitionId}.checkpoint";
        _fault = disk.Fault;
        disk.Fault = OnOperation;
    }

    /// <summary>The offset after the last applied record; -1 before the first checkpoint.</summary>
    public long Next => Volatile.Read(ref _next);

    /// <summary>The end of the log, which is higher while the replica receives a snapshot; -1 before the first checkpoint.</summary>
    public long LogEnd => Volatile.Read(ref _logEnd);

    public void Dispose() => _disk.Fault = _fault;

    private Exception? OnOperation(long number, DiskOperation operation, string path)
    {
        Exception? failure = _fault?.Invoke(number, operation, path);
        if (failure is null && operation == DiskOperation.SyncDirectory && path == Folder && _disk.FileExists(_path)) Read();
        return failure;
    }

    private void Read()
    {
        byte[] bytes = new byte[LogEndAt + sizeof(long)];
        using IDiskFile file = _disk.Open(_path, DiskOpen.Read);
        file.Read(bytes, 0);
        int version = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(VersionAt));
        Volatile.Write(ref _logEnd, BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(version == 1 ? NextOffsetAt : LogEndAt)));
        Volatile.Write(ref _next, BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(NextOffsetAt)));
    }
}
