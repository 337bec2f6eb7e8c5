using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Admin;

/// <summary>Finds what an import cannot do because the source lacks versions of requests.</summary>
internal static class SourceVersions
{
    private const short FirstFetchWithEpoch = 9;
    private const short FirstMetadataWithEpoch = 7;
    private const short FirstStableOffsetFetch = 7;

    /// <exception cref="ClientException">The source lacks a request without which no record can be copied.</exception>
    public static Task RequireAsync(KafkaCluster source) => source.RetryAsync("the source", async () =>
    {
        ClientConnection broker = await source.AnyBrokerAsync();
        try
        {
            await broker.ChooseAsync(ApiKey.ListOffsets, PartitionOffsets.Versions);
            return (await broker.ChooseAsync(ApiKey.Fetch, Fetcher.Versions), KafkaError.None);
        }
        catch (MissingApiException e)
        {
            throw new ClientException($"no record can be copied from the source: {e.Message}");
        }
    });

    /// <summary>A note for each safeguard that the source is too old for.</summary>
    public static async Task<IReadOnlyList<string>> NotesAsync(KafkaCluster source)
    {
        ClientConnection broker = await source.AnyBrokerAsync();
        List<string> notes = [];
        if (!await HasAsync(ApiKey.Metadata, FirstMetadataWithEpoch) || !await HasAsync(ApiKey.Fetch, FirstFetchWithEpoch))
            notes.Add("the source has no leader epochs, so the copy may miss a truncation there. Run `import verify` before `finish`");
        if (!await HasAsync(ApiKey.OffsetFetch, FirstStableOffsetFetch))
            notes.Add("the source cannot wait for offsets in an open transaction. Let a group's transactions end before you move it");
        return notes;

        ValueTask<bool> HasAsync(ApiKey api, short first) => broker.ServesAsync(api, new(first, short.MaxValue));
    }
}
