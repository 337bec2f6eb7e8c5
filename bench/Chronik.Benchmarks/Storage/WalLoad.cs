using System.Diagnostics;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Benchmarks;

/// <summary>Keeps a fixed number of appends in flight.</summary>
internal sealed class WalLoad(NodeStorage storage, BufferPool pool, int payloadBytes, int depth, int groups)
{
    private static int _serial;
    private readonly int _id = ++_serial;

    public static System.Collections.Concurrent.ConcurrentDictionary<PartitionId, LogIndex> Last { get; } = new();

    public (double Seconds, long Entries) Run(double seconds, bool sync)
    {
        long started = Stopwatch.GetTimestamp();
        long entries = 0;
        using SemaphoreSlim done = new(0);
        for (int i = 0; i < depth; i++) Start(new Lane(this, Group(i % groups), i), sync);
        for (int i = 0; i < depth; i++) done.Wait();
        return (Stopwatch.GetElapsedTime(started).TotalSeconds, entries);

        void Start(Lane lane, bool durable)
        {
            lane.Done = () =>
            {
                Interlocked.Increment(ref entries);
                if (Stopwatch.GetElapsedTime(started).TotalSeconds < seconds) return true;
                done.Release();
                return false;
            };
            lane.Append(durable);
        }
    }

    public void Once()
    {
        using CountdownEvent done = new(depth);
        for (int i = 0; i < depth; i++)
        {
            Lane lane = new(this, Group(i % groups), i) { Done = () => done.Signal() && false };
            lane.Append(sync: true);
        }

        done.Wait();
    }

    private PartitionId Group(int i) => new(new TopicId(new Guid(_id, 0, 0, new byte[8])), i);

    private sealed class Lane(WalLoad load, PartitionId partitionId, int number) : IWalCompletion
    {
        private readonly LogEntry[] _entries = new LogEntry[1];
        private readonly WalWrite _write = new();
        private static readonly Lock Order = new();

        public Func<bool> Done { get; set; } = () => false;

        public void Append(bool sync)
        {
            lock (Order)
            {
                LogIndex index = Next.AddOrUpdate(partitionId, new LogIndex(1), (_, last) => last.Next);
                PooledBuffer buffer = load.Pool.Rent(load.PayloadBytes);
                buffer.Span.Fill((byte)number);
                _entries[0] = new LogEntry(index, new Term(1), EntryKind.Batch, default, buffer.Slice(0, load.PayloadBytes));
                _write.Group = partitionId;
                _write.Entries = _entries;
                _write.Sync = sync;
                _write.Completion = this;
                load.Storage.Wal.Append(_write);
                buffer.Release();
            }
        }

        public void Completed(WalWrite write, Exception? failure)
        {
            if (failure is not null) throw new InvalidOperationException("the WAL failed", failure);
            Last[partitionId] = write.Entries[0].Index;
            bool sync = write.Sync;
            if (Done()) ThreadPool.UnsafeQueueUserWorkItem(static s => s.Item1.Append(s.sync), (this, sync), preferLocal: false);
        }
    }

    private static System.Collections.Concurrent.ConcurrentDictionary<PartitionId, LogIndex> Next { get; } = new();

    private NodeStorage Storage => storage;

    private BufferPool Pool => pool;

    private int PayloadBytes => payloadBytes;
}
