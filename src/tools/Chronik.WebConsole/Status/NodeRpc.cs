using System.Text.Json;
using Chronik.Broker;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>A node's answer, or the reason why there is none.</summary>
internal readonly record struct NodeReply(NodeId Node, NodeAnswer? Answer, string? Why);

/// <summary>Sends requests to the <see cref="NodeReporter"/> of any node, also of this one.</summary>
internal static class NodeRpc
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1.5);

    public static bool IsSelfOrReachable(this ChronikNode node, NodeId id) => id == node.Id || node.IsReachable(id);

    public static Task<NodeReply[]> RequestAllAsync(
        this ChronikNode node, IEnumerable<NodeId> nodes, Func<NodeId, NodeRequest> request) =>
        Task.WhenAll(nodes.Select(id => node.RequestAsync(id, request(id))));

    public static async Task<NodeReply> RequestAsync(this ChronikNode node, NodeId id, NodeRequest request, TimeSpan? timeout = null)
    {
        JsonElement json = JsonSerializer.SerializeToElement(request, StatusJson.Default.NodeRequest);
        (JsonElement? answer, string? why) = await node.AskAsync(id, json, timeout ?? RequestTimeout).ConfigureAwait(false);
        try
        {
            return new NodeReply(id, answer?.Deserialize(StatusJson.Default.NodeAnswer), why);
        }
        catch (JsonException)
        {
            return new NodeReply(id, null, "its answer is not understood");
        }
    }
}
