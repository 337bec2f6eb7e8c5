using System.Runtime.InteropServices;

namespace Chronik.Broker;

/// <summary>
/// The system's clock, with timestamps that include the time for which the machine sleeps. On Linux and macOS, .NET's timestamps stop
/// during sleep. After it, a leader would take its lease for valid, although other nodes have elected a new leader.
/// </summary>
internal sealed partial class BootTime : TimeProvider
{
    /// <summary>Where .NET's own clock includes sleep, that one.</summary>
    public static readonly TimeProvider Instance = OperatingSystem.IsLinux() || OperatingSystem.IsMacOS() ? new BootTime() : System;

    private const int LinuxBootTime = 7; // CLOCK_BOOTTIME
    private const int MacMonotonic = 6; // CLOCK_MONOTONIC, which includes sleep on macOS.

    private static readonly int Clock = OperatingSystem.IsLinux() ? LinuxBootTime : MacMonotonic;

    private BootTime()
    {
    }

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => GetTime(Clock, out TimeSpec time) == 0
        ? (time.Seconds * TimestampFrequency) + time.Nanoseconds
        : throw new InvalidOperationException("the system has no clock that counts sleep");

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [SuppressGCTransition]
    private static partial int GetTime(int clock, out TimeSpec time);

    private readonly struct TimeSpec
    {
        private readonly nint _seconds;
        private readonly nint _nanoseconds;

        public long Seconds => _seconds;

        public long Nanoseconds => _nanoseconds;
    }
}
