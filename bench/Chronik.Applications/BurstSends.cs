using Chronik.Client;

namespace Chronik.Applications;

/// <summary>The load of <see cref="FullBatches"/> through Chronik.Client, with that client's own size of batches.</summary>
internal sealed class BurstSends(Topic topic, string codec) : ILoad
{
    private readonly ChronikClient _client = topic.Client(codec);

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        Dictionary<string, double> report = await turn.MeasureAsync(SendAsync, FullBatches.Tasks);
        topic.Check();
        return report;
    }

    public void Dispose() => _client.Dispose();

    private async Task<int> SendAsync() =>
        (await Task.WhenAll(Enumerable.Range(0, FullBatches.RecordsPerStep).Select(_ => topic.SendAsync(_client)))).Sum();
}
