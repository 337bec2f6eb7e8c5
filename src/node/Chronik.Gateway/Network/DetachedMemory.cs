using Chronik.Gateway.Memory;
using Chronik.Model;

namespace Chronik.Gateway.Network;

/// <summary>
/// The memory of a request that timed out while partitions still use its batches. Call <see cref="ReturnMemory"/> once, from any thread.
/// </summary>
internal sealed class DetachedMemory(PooledBuffer? frame, MemoryLease frameMemory, MemoryLease decoded)
{
    public void ReturnMemory()
    {
        decoded.Dispose();
        frame?.Release();
        frameMemory.Dispose();
    }
}
