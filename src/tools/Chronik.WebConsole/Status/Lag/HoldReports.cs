using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Broker;
using Chronik.Gateway;
using Chronik.Protocol.Messages;

namespace Chronik.WebConsole;

/// <param name="Positions">Positions in partitions that the asked node leads.</param>
/// <param name="Producers">The producers whose transactions to describe.</param>
internal sealed record HoldsRequest(string About, IReadOnlyList<ReadPosition> Positions, IReadOnlyList<long> Producers);

/// <param name="Holders">For each position: the result of <see cref="UnreadRecords.HoldersOf"/>.</param>
/// <param name="Throttled">The clients whose fetches a quota pauses on this node.</param>
internal sealed record HoldsAnswer(
    IReadOnlyList<long?> Holders, IReadOnlyList<HoldingTransaction> Transactions, IReadOnlyList<ClientName> Throttled);

/// <summary>An open transaction at which a group waits.</summary>
/// <param name="Id">The transactional id; null if no coordinator has named it, or if the caller may not see it.</param>
/// <param name="StartedMs">In milliseconds since 1970; null if no coordinator has named it.</param>
internal sealed record HoldingTransaction(long ProducerId, string? Id = null, ClientName? Client = null, long? StartedMs = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(HoldsRequest))]
[JsonSerializable(typeof(HoldsAnswer))]
internal sealed partial class HoldsJson : JsonSerializerContext;

/// <summary>Tells what holds groups up on this node: open transactions and quotas.</summary>
internal static class HoldReports
{
    /// <summary>The subject of the request between nodes.</summary>
    public const string RequestSubject = "holds";

    private const short ListVersion = 1;

    /// <summary>Answers a <see cref="HoldsRequest"/>.</summary>
    public static async Task<JsonElement> AnswerAsync(ChronikNode node, ClientNotes clients, JsonElement json)
    {
        HoldsRequest request = json.Deserialize(HoldsJson.Default.HoldsRequest) ?? throw new JsonException("there is no request");
        long?[] holders = await Task.Run(() => UnreadRecords.HoldersOf(node, request.Positions)).ConfigureAwait(false);
        HoldingTransaction[] open = request.Producers.Count == 0 ? [] : await OpenAsync(node, request.Producers).ConfigureAwait(false);
        HoldingTransaction[] named = [.. open.Select(one => one with { Client = clients.ClientOf(one.ProducerId) })];
        return JsonSerializer.SerializeToElement(new HoldsAnswer(holders, named, clients.Throttled), HoldsJson.Default.HoldsAnswer);
    }

    /// <summary>The open transactions that this node coordinates.</summary>
    /// <param name="producers">Empty for all.</param>
    public static async Task<HoldingTransaction[]> OpenAsync(ChronikNode node, IReadOnlyList<long> producers)
    {
        ListTransactionsRequest list = new()
        {
            StateFilters = ["Ongoing", "PrepareCommit", "PrepareAbort"],
            ProducerIdFilters = [.. producers],
            IncludeStartTimes = true,
        };
        return
        [
            .. (await node.AskAllTransactionCoordinatorsAsync(list, ListVersion).ConfigureAwait(false))
                .OfType<ListTransactionsResponse>().SelectMany(answer => answer.TransactionStates).Where(one => one.StartTimeMs >= 0)
                .Select(one => new HoldingTransaction(one.ProducerId, one.TransactionalId, Client: null, one.StartTimeMs)),
        ];
    }
}
