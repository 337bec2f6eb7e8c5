using Chronik.Client;

namespace Chronik.Applications;

/// <summary>The load of <see cref="AwaitedWrites"/> through Chronik.Client, which is always idempotent, with acks=all.</summary>
internal sealed class AwaitedSends(Topic topic, int tasks) : ILoad
{
    private readonly ChronikClient _client = topic.Client();

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        Dictionary<string, double> report = await turn.MeasureAsync(() => topic.SendAsync(_client), tasks);
        topic.Check();
        return report;
    }

    public void Dispose() => _client.Dispose();
}
