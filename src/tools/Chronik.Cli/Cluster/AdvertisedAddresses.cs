using System.Net.Sockets;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Tries the address of each running node's first listener. Only a client's machine can tell whether that works.</summary>
/// <remarks>Further listeners are often meant for other networks, so trying them would raise false alarms.</remarks>
internal static class AdvertisedAddresses
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Opens a connection to each, and sends nothing: a port may demand TLS or a login.</summary>
    public static async Task<TriedAddress[]> TryAsync(ClusterStatus status, CancellationToken stop) => await Task.WhenAll(
        status.Nodes.Where(node => node.IsReachable && node.IsLive && node.Kafka.Contains(':', StringComparison.Ordinal))
            .Select(async node => new TriedAddress(node.Id.Value, node.Kafka, await FailureOfAsync(node.Kafka, stop))));

    public static IEnumerable<Problem> ProblemsOf(TriedAddress[] tried) => tried.Where(one => one.Failure is not null).Select(one =>
        new Problem(
            ProblemKinds.UnreachableAddress, $"node {one.Node}", Problem.Warn,
            $"This machine cannot reach node {one.Node} at {one.Address}: {one.Failure}.", $"chronik cluster demote {one.Node}")
        {
            Clients = "Those on this machine cannot use the partitions that it leads.",
            Advice = "Check its advertised listener, and the firewall. If clients suffer, let other nodes lead meanwhile:",
        });

    public static string Summary(TriedAddress[] tried) =>
        $"tried from this machine: {tried.Count(one => one.Failure is null)} of {tried.Length} advertised address(es) take connections"
        + " (each running node's first listener only)";

    private static async Task<string?> FailureOfAsync(string address, CancellationToken stop)
    {
        int colon = address.LastIndexOf(':');
        if (!ushort.TryParse(address.AsSpan(colon + 1), out ushort port)) return "it has no port";
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(Patience);
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address[..colon].Trim('[', ']'), port, timeout.Token);
            return null;
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return failure.Message.TrimEnd('.');
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return $"no answer within {Patience.TotalSeconds} s";
        }
    }
}
