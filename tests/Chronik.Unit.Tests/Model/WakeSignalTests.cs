namespace Chronik.Model.Tests;

public sealed class WakeSignalTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_wake_ends_one_wait(bool isPortable)
    {
        WakeSignal signal = isPortable ? new WakeSignal.Portable() : WakeSignal.Create();
        signal.Wake();
        signal.Wake();
        await WaitAsync(signal).WaitAsync(Patience);
        await WaitAsync(signal).WaitAsync(Patience);

        Task third = WaitAsync(signal);
        await Task.Delay(50);
        Assert.False(third.IsCompleted);
        signal.Wake();
        await third.WaitAsync(Patience);
    }

    [Fact]
    public void Linux_has_POSIX_semaphores() => Assert.Equal(OperatingSystem.IsLinux(), WakeSignal.Create() is not WakeSignal.Portable);

    private static Task WaitAsync(WakeSignal signal) =>
        Task.Factory.StartNew(signal.Wait, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
