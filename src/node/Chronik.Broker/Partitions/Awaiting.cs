namespace Chronik.Broker.Partitions;

internal static class Awaiting
{
    /// <summary>Frees the caller's thread even if the task is complete. The rest runs in the thread pool, or in the simulator.</summary>
    public const ConfigureAwaitOptions Later = ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext;
}
