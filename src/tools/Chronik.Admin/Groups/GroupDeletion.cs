using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Deletes a group with its offsets.</summary>
internal static class GroupDeletion
{
    private static readonly RequestVersions Versions = new(0, 1);

    /// <exception cref="ClientException">The group has members, or does not exist.</exception>
    public static Task DeleteAsync(KafkaCluster cluster, string group)
    {
        bool isAsked = false;
        return cluster.RetryAsync(group, async () =>
        {
            ClientConnection coordinator = await cluster.CoordinatorAsync(group);
            bool isAgain = isAsked;
            isAsked = true;
            DeleteGroupsResponse answer = await coordinator.AskAsync(new DeleteGroupsRequest { GroupsNames = [group] }, Versions);
            KafkaError error = (KafkaError)answer.Results[0].ErrorCode;

            // An earlier request has deleted the group, but its answer was lost.
            return (answer, isAgain && error == KafkaError.GroupIdNotFound ? KafkaError.None : error);
        });
    }
}
