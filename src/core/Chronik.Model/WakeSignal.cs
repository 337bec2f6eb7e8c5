using System.Runtime.InteropServices;

namespace Chronik.Model;

/// <summary>Lets a thread sleep until it is woken. Each <see cref="Wake"/> ends one <see cref="Wait"/>, even a later one.</summary>
/// <remarks>
/// On Linux, .NET wakes a thread while it holds a mutex that the woken thread needs. That thread often gets the processor at once, and has
/// to sleep again. A POSIX semaphore has no such mutex.
/// </remarks>
internal abstract class WakeSignal
{
    public static WakeSignal Create() => OperatingSystem.IsLinux() && Posix.IsAvailable ? new Posix() : new Portable();

    public abstract void Wait();

    public abstract void Wake();

    internal sealed class Portable : WakeSignal
    {
        private readonly object _lock = new();
        private int _wakes;

        public override void Wait()
        {
            lock (_lock)
            {
                while (_wakes == 0) Monitor.Wait(_lock);
                _wakes--;
            }
        }

        public override void Wake()
        {
            lock (_lock)
            {
                _wakes++;
                Monitor.Pulse(_lock);
            }
        }
    }

    private sealed unsafe class Posix : WakeSignal
    {
        private static readonly delegate* unmanaged<long*, int, uint, int> SemInit =
            (delegate* unmanaged<long*, int, uint, int>)Find("sem_init");

        private static readonly delegate* unmanaged<long*, int> SemWait = (delegate* unmanaged<long*, int>)Find("sem_wait");
        private static readonly delegate* unmanaged<long*, int> SemPost = (delegate* unmanaged<long*, int>)Find("sem_post");

        // A sem_t has up to 32 bytes in glibc and musl. It owns nothing in the kernel, so the garbage collector can free it.
        private readonly long[] _semaphore = GC.AllocateArray<long>(8, pinned: true);

        public Posix()
        {
            fixed (long* semaphore = _semaphore) Invariant.Require(SemInit(semaphore, 0, 0) == 0);
        }

        public static bool IsAvailable => SemInit is not null && SemWait is not null && SemPost is not null;

        public override void Wait()
        {
            fixed (long* semaphore = _semaphore)
            {
                while (SemWait(semaphore) != 0)
                {
                    // The wait for a valid semaphore fails only when a signal interrupts it.
                }
            }
        }

        public override void Wake()
        {
            fixed (long* semaphore = _semaphore) Invariant.Require(SemPost(semaphore) == 0);
        }

        // The functions are in libc or, before glibc 2.34, in libpthread. The process has loaded the right one.
        private static nint Find(string name) =>
            NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out nint address) ? address : 0;
    }
}
