namespace Chronik.Client.Tests;

public sealed class RoundsTests
{
    private const int Pauses = 2000;

    // A failure wakes each wait that is still registered, and that allocates a work item. So the bytes count what the pauses have left.
    [Fact]
    public async Task Pauses_without_a_failure_leave_no_waits_behind()
    {
        Rounds rounds = new();
        for (int i = 0; i < Pauses; i++)
        {
            Task<bool> pause = rounds.PauseAsync(Rounds.PauseMax, CancellationToken.None);
            rounds.Wake();
            Assert.False(await pause);
        }

        long before = GC.GetAllocatedBytesForCurrentThread();
        rounds.OnFailure();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Pauses);
    }
}
