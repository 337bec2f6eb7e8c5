using Chronik.Client;

namespace Chronik.Applications;

/// <summary>Works on a queue with order. Prints the value of each job, which succeeds if the next line of the input is "ok".</summary>
internal static class AskingWorker
{
    public static async Task RunAsync(string servers, string topic, string group)
    {
        await using ChronikClient client = new(servers);
        await client.ProcessAsync<string>(topic, group, AskAsync, new() { OrderByKey = true, MaxConcurrency = 1 });
    }

    private static async Task AskAsync(Job<string> job, CancellationToken cancellationToken)
    {
        await Console.Out.WriteLineAsync(job.Value, CancellationToken.None);
        if (await Console.In.ReadLineAsync(CancellationToken.None) != "ok") throw new InvalidOperationException($"{job.Value} has failed");
    }
}
