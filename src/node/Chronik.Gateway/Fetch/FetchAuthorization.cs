using Chronik.Gateway.Access;
using Chronik.Gateway.Sessions;
using Chronik.Metadata;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Fetch;

/// <summary>Finds out which partitions of a fetch its client may not read.</summary>
internal static class FetchAuthorization
{
    /// <summary>True for each item that is denied; null when there is none.</summary>
    public static bool[]? FindDenied(RequestAccess<FetchResponse> access, FetchRequest body, List<FetchItem> items)
    {
        bool[]? denied = null;
        bool claimsToBeReplica = body.ReplicaId >= 0 || body.ReplicaState.ReplicaId >= 0;
        if (claimsToBeReplica)
        {
            if (access.Allows(AclOperation.ClusterAction, AclResource.Cluster)) return null;
            denied = new bool[items.Count];
            Array.Fill(denied, true);
            return denied;
        }

        bool isDenied = false;
        for (int i = 0; i < items.Count; i++)
        {
            // Partitions of a topic mostly come together.
            FetchKey key = items[i].Key;
            bool isNextTopic = i == 0 || key.Name != items[i - 1].Key.Name || key.Id != items[i - 1].Key.Id;
            if (isNextTopic) isDenied = !MayRead(access, key);
            if (!isDenied) continue;
            denied ??= new bool[items.Count];
            denied[i] = true;
        }

        return denied;
    }

    private static bool MayRead(RequestAccess<FetchResponse> access, FetchKey key)
    {
        AclResource? resource = access.Version >= FetchOperation.FirstVersionWithTopicIds
            ? access.Topic(key.Id.Value)
            : AclResource.Topic(key.Name);
        return resource is not { } known || access.Allows(AclOperation.Read, known);
    }
}
