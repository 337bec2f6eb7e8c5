using System.Text.Json;
using Chronik.Broker;
using Chronik.Protocol;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.FatalAnswers;

/// <summary>Logs the answers that end a producer or a group member, with the state that caused them. Thread-safe.</summary>
/// <remarks>
/// Call <c>LogRateLimited</c> before the answer is sent. It asks the coordinators and the partition for their state, and these queries then
/// arrive before the client's next request can change that state. The answer does not wait for the queries.
/// </remarks>
internal sealed partial class FatalAnswerLog(IBrokerNode node, ILogger log, TimeProvider time)
{
    private const int TextMax = 600; // Clients choose their names.

    private static readonly TimeSpan StateTimeout = TimeSpan.FromSeconds(10);

    private readonly FatalAnswerLimit _limit = new(time);
    private readonly FatalAnswerState _state = new(node);

    public void LogRateLimited(FatalAnswer answer, ApiKey api, short version, string clientId, string clientHost)
    {
        string client = Truncate($"client '{clientId}' at {clientHost}");
        if (_limit.Allows(answer.Error, Truncate(answer.TransactionalId ?? answer.GroupId ?? client), out long omitted))
            _ = WriteAsync(api, version, client, answer, omitted);
    }

    private static string Truncate(string text) => text.Length > TextMax ? $"{text[..TextMax]}..." : text;

    private async Task WriteAsync(ApiKey api, short version, string client, FatalAnswer answer, long omitted)
    {
        List<string?> facts = [answer.RequestSummary, answer.Message];
        try
        {
            Task<string?[]> states =
                Task.WhenAll(_state.OfGroupAsync(answer), _state.OfTransactionAsync(answer), _state.OfPartitionAsync(answer));
            facts.AddRange(await states.WaitAsync(StateTimeout, time).ConfigureAwait(false));
        }
        catch (Exception failure)
        {
            facts.Add($"the state is not known: {failure.Message}");
        }

        if (omitted > 0) facts.Add($"{omitted} earlier answers with this error were not logged");
        string error = JsonNamingPolicy.SnakeCaseUpper.ConvertName(answer.Error.ToString()); // As clients print it.
        LogAnswer(log, client, error, api, version, string.Join("; ", facts.OfType<string>().Select(Truncate)));
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Client} got {Error} for {Api} version {Version}: {Facts}")]
    private static partial void LogAnswer(ILogger log, string client, string error, ApiKey api, short version, string facts);
}
