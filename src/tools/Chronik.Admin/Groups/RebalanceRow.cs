using Chronik.Client;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>A change that made a group rebalance.</summary>
/// <param name="Time">In milliseconds since 1970.</param>
/// <param name="Cause">Such as joined, left, session expired, missed the rebalance, subscription changed or topics changed.</param>
/// <param name="Member">The member's id. Empty if no member is the cause; so are the client and the host then.</param>
/// <param name="Reason">What the client gave as its reason; null for none.</param>
/// <param name="Repeats">How often in a row this member, and those that it replaced, came back or asked for a rebalance.</param>
/// <param name="IsStorm">True while the group rebalances again and again, for the last change of the client that causes most of it.</param>
internal sealed record RebalanceRow(
    long Time, string Cause, string Member, string Client, string Host, string? Reason, int Repeats, bool IsStorm)
{
    public const string StormAdvice =
        "Read that client's log. It may crash and restart, take longer than max.poll.interval.ms, or subscribe anew for each request.";

    /// <summary>The first version of DescribeGroups with tagged fields.</summary>
    public const short DescribeVersion = 5;

    /// <summary>The newest comes first.</summary>
    public static RebalanceRow[] Of(DescribeGroupsResponse.DescribedGroup group) =>
    [
        .. group.Rebalances.Select(one =>
            new RebalanceRow(one.TimeMs, one.Cause, one.MemberId, one.ClientId, one.ClientHost, one.Reason, one.Repeats, one.IsStorm)),
    ];

    /// <summary>Adds the last rebalances. Kafka tells none.</summary>
    public static async Task<GroupDetails> AddToAsync(KafkaCluster cluster, GroupDetails group)
    {
        DescribeGroupsRequest request = new() { Groups = [group.Group], IncludeRebalances = true };
        try
        {
            DescribeGroupsResponse described =
                await cluster.AskCoordinatorAsync(group.Group, request, DescribeVersion, answer => answer.Groups[0].ErrorCode);
            return group with { Rebalances = Of(described.Groups[0]) };
        }
        catch (MissingApiException)
        {
            return group;
        }
    }

    public string StormInWords() =>
        $"The client {Client} at {Host} has made it rebalance {Repeats} times in a row. "
        + $"Last cause: {Cause}{(Reason is null ? "" : $" (\"{Reason}\")")}.";
}
