namespace Chronik.Client;

/// <summary>Limits the bytes of all records that wait for their answer. Thread-safe.</summary>
internal sealed class SendBuffer(long limit)
{
    private const string Option = nameof(ChronikConnectionOptions.MaxBufferedBytes);

    private long _used;

    /// <summary>Half of the memory that the process may use, so that only a send which endangers the process is refused.</summary>
    public static long DefaultLimit => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2;

    public long Used => Volatile.Read(ref _used);

    private long Limit => limit;

    /// <summary>The part of one writer. It leaves a quarter of its room free, so that a stalled topic does not stop the others.</summary>
    internal sealed class TopicShare(SendBuffer buffer, string topic)
    {
        private long _used;

        /// <summary>Returns why there is no room; null if the bytes are taken.</summary>
        public WriteFailure? Take(int bytes)
        {
            long own = Interlocked.Add(ref _used, bytes);
            long all = Interlocked.Add(ref buffer._used, bytes);
            if (own <= RoomBeside(all - own)) return null;

            Return(bytes);
            string rule = $"A topic may use three quarters of what the others leave of {Option} = {buffer.Limit}.";
            return bytes > RoomBeside(0)
                ? new(WriteFailureKind.Refused, $"{topic}: the record needs {bytes} bytes. {rule}")
                : new(WriteFailureKind.Full, $"{topic}: {own - bytes} bytes wait for this topic, and {all - own} for others. {rule}");
        }

        public void Return(int bytes)
        {
            Interlocked.Add(ref _used, -bytes);
            Interlocked.Add(ref buffer._used, -bytes);
        }

        private long RoomBeside(long others) => (buffer.Limit - others) / 4 * 3;
    }
}
