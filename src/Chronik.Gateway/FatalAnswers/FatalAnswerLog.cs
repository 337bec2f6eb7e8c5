using System.Text.Json;
using Chronik.Broker;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.FatalAnswers;

/// <summary>Logs the answers that end a producer or a group member, with the state that caused them. Thread-safe.</summary>
/// <remarks>
/// Call it before the answer is sent. The questions about the state are then ahead of the client's next request, and the answer does not
/// wait for them.
/// </remarks>
internal sealed partial class FatalAnswerLog(IBrokerNode node, ILogger log, TimeProvider time)
{
    private const int TextMax = 600; // Clients choose their names.

    private static readonly TimeSpan StateTimeout = TimeSpan.FromSeconds(10);

    private readonly FatalAnswerLimit _limit = new(time);
    private readonly FatalAnswerState _state = new(node);

    public void Note(Request request, IRequestMessage body, IResponseMessage response)
    {
        if (FatalAnswer.Of(body, response) is { } answer) Note(request, answer);
    }

    /// <summary>Notes the answer for one batch.</summary>
    public void Note(Request request, ProduceRequest body, ProduceRequest.TopicProduceData topic, int index, ProduceSlot slot)
    {
        if (!FatalAnswer.IsFatal(slot.Result.Error)) return;
        TopicPartition partition = new(
            node.Metadata.TopicsById.TryGetValue(new TopicId(topic.TopicId), out TopicImage? image) ? image.Name : topic.Name, index);
        string producer = slot.Producer is var (id, epoch, sequence) ? $"producer {id}, epoch {epoch}, sequence {sequence}, " : "";
        Note(request, new FatalAnswer(slot.Result.Error, $"{producer}partition {partition}")
        {
            TransactionalId = slot.Producer is null ? null : body.TransactionalId, // A client without rights must not reach a coordinator.
            Message = slot.Result.Message,
            Batch = slot.Producer is { } known ? (partition, known.Id) : null,
        });
    }

    private static string Short(string text) => text.Length > TextMax ? $"{text[..TextMax]}..." : text;

    private void Note(Request request, FatalAnswer answer)
    {
        string client = Short($"client '{request.ClientId}' at {request.Connection.ClientHost}");
        if (_limit.Allows(answer.Error, Short(answer.TransactionalId ?? answer.GroupId ?? client), out long omitted))
            _ = WriteAsync(request.Api, request.Version, client, answer, omitted);
    }

    private async Task WriteAsync(ApiKey api, short version, string client, FatalAnswer answer, long omitted)
    {
        List<string?> facts = [answer.Asked, answer.Message];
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
        LogAnswer(log, client, error, api, version, string.Join("; ", facts.OfType<string>().Select(Short)));
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Client} got {Error} for {Api} version {Version}: {Facts}")]
    private static partial void LogAnswer(ILogger log, string client, string error, ApiKey api, short version, string facts);
}
