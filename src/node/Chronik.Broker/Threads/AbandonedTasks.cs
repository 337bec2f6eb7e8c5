namespace Chronik.Broker.Threads;

internal static class AbandonedTasks
{
    /// <summary>Ignores a later failure. A program that hosts the broker would otherwise see it as an UnobservedTaskException.</summary>
    public static void Abandon(this Task task) => task.ContinueWith(
        static late => late.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
}
