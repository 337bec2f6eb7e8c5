namespace Chronik.Benchmarks;

/// <summary>A durable queue of one of the measured systems. Its connections last until the process ends.</summary>
internal interface IWorkQueue
{
    /// <summary>Completes when the broker has confirmed the job.</summary>
    Task SendAsync(byte[] job);

    /// <summary>Starts a worker with its own connections. It acknowledges each job when the handler has returned.</summary>
    /// <param name="limit">How many jobs the worker may have without an acknowledgement. They may all run at once.</param>
    Task AddWorkerAsync(ushort limit, Func<ReadOnlyMemory<byte>, Task> handler);
}
