using System.Text.Json;
using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Operations;

/// <summary>To /user/chronik/rpc of another node: asks for its part of the console. Answered with <see cref="NodeAnswered"/>.</summary>
/// <param name="Version">The version of the request's format.</param>
/// <param name="Question">The request, in the caller's format.</param>
internal sealed record AskNode(int Version, JsonElement Question) : IRpcMessage
{
    public const int CurrentVersion = 1;
}

/// <param name="Answer">Null when there is none.</param>
/// <param name="Refusal">The reason why there is no answer.</param>
internal sealed record NodeAnswered(JsonElement? Answer, string? Refusal) : IRpcMessage;

/// <summary>Asks other nodes about themselves, and answers their requests. Thread-safe.</summary>
/// <remarks>Answers are limited to 1 MiB. A node that does not answer in time is reported as such; that is not an error.</remarks>
internal sealed class NodeRequests(NodeId self, NodeRpcClient rpc, PublishedMetadata published)
{
    private const int AnswerBytesMax = 1 << 20;

    /// <summary>Answers requests about this node; null until the server has set it.</summary>
    public Func<JsonElement, Task<JsonElement>>? RequestHandler { get; set; }

    /// <summary>Asks a node, also this one. Returns the answer, or the reason why there is none.</summary>
    public async Task<(JsonElement? Answer, string? Why)> AskAsync(NodeId node, JsonElement request, TimeSpan timeout)
    {
        AskNode ask = new(AskNode.CurrentVersion, request);
        if (node == self) return Unpacked(await AnswerAsync(ask).ConfigureAwait(false));
        if (!rpc.IsReachable(node)) return (null, "it cannot be reached");

        try
        {
            return await rpc.AskUntilTimeoutAsync<object>(node, ask, timeout).ConfigureAwait(false) is NodeAnswered answered
                ? Unpacked(answered)
                : (null, "its answer is not understood");
        }
        catch (Exception e) when (e is AskTimeoutException or TimeoutException)
        {
            return (null, $"it has not answered for {timeout.TotalSeconds:0.#} s");
        }
    }

    public async Task<NodeAnswered> AnswerAsync(AskNode ask)
    {
        if (ask.Version != AskNode.CurrentVersion) return new NodeAnswered(null, $"it does not know version {ask.Version} of the request");
        if (RequestHandler is not { } answers) return new NodeAnswered(null, "it is starting");
        try
        {
            JsonElement answer = await answers(ask.Question).ConfigureAwait(false);
            return answer.GetRawText().Length <= AnswerBytesMax
                ? new NodeAnswered(answer, null)
                : new NodeAnswered(null, "its answer is too long");
        }
        catch (Exception failure)
        {
            return new NodeAnswered(null, $"it cannot answer: {failure.Message}");
        }
    }

    /// <summary>Answers once this node's clients see the metadata up to the requested offset, or when the wait times out.</summary>
    public async Task<MetadataPropagated> AnswerAsync(AwaitMetadata wait)
    {
        Task shown = published.WaitForAsync(new KafkaOffset(wait.End), MetadataPropagation.MaxWait);
        // A timeout is no error: the asking node also stops waiting after MaxWait, and continues.
        await shown.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new MetadataPropagated();
    }

    private static (JsonElement? Answer, string? Why) Unpacked(NodeAnswered answered) => (answered.Answer, answered.Refusal);
}
