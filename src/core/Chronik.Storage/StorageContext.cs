using Chronik.Model;

namespace Chronik.Storage;

/// <summary>What the WAL, the logs and the maintenance thread of one <see cref="NodeStorage"/> share.</summary>
internal sealed class StorageContext(StorageOptions options, IDisk disk, BufferPool pool, TimeProvider time)
{
    public StorageOptions Options { get; } = options;

    public IDisk Disk { get; } = disk;

    public BufferPool Pool { get; } = pool;

    public TimeProvider Time { get; } = time;

    public OpenSegments OpenSegments { get; } = new(options);

    public FailureLatch Latch { get; } = new();

    public Ballast Ballast { get; } = new(disk, options.DataDirectory, options.BallastBytes);
}
