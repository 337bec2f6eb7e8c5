using System.Globalization;
using System.Text;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Reads and writes chronik.properties, which holds the identity and the format of a data directory.</summary>
internal static class IdentityFile
{
    public const string Name = "chronik.properties";

    private const string FormatKey = "format.version";
    private const string ClusterKey = "cluster.id";
    private const string NodeKey = "node.id";
    private const string DirectoryKey = "directory.id";
    private const string VotersKey = "metadata.voters";
    private const string LevelKey = "cluster.level";
    private const string PromisesKey = "founding.promises";
    private const string StandbyKey = "standby";
    private const string PredecessorKey = "cluster.predecessor";
    private const string TakingOverKey = "cluster.taking-over";
    private const string MayTakeStoreKey = "cluster.may-take-store";
    private const int OldestFormat = 1;
    private const int NewestFormat = 2; // Adds cluster.level.

    /// <summary>
    /// Returns null if the directory has no identity. Throws if it belongs to another node or cluster, or is newer than this program.
    /// </summary>
    public static NodeIdentity? Read(IDisk disk, string directory, NodeId nodeId, string? clusterId, int newestLevel)
    {
        string path = Path.Combine(directory, Name);
        if (!disk.FileExists(path)) return null;
        Dictionary<string, string> values = Parse(disk, path);
        string format = Value(values, FormatKey, path);
        if (!int.TryParse(format, NumberStyles.None, CultureInfo.InvariantCulture, out int version)
            || version is < OldestFormat or > NewestFormat)
            throw new StorageException($"{path} has {FormatKey} = {format}, this program reads {OldestFormat} to {NewestFormat}");
        string node = Value(values, NodeKey, path);
        if (node != nodeId.Value.ToString(CultureInfo.InvariantCulture))
            throw new StorageException(
                $"{path} has {NodeKey} = {node}, but this node's id is {nodeId}: it is another node's data directory");
        string id = Value(values, DirectoryKey, path);
        if (!Guid.TryParse(id, out Guid directoryId)) throw new StorageException($"{path} has {DirectoryKey} = {id}, which is not an id");
        // A node without a cluster has an empty cluster id. Its promises are the clusters that it has agreed to create.
        return values.TryGetValue(ClusterKey, out string? storedCluster)
            ? new NodeIdentity(CheckCluster(storedCluster), nodeId, directoryId, Voters(Value(values, VotersKey, path), VotersKey, path))
            {
                Level = version == OldestFormat ? FeatureLevel.None : ParseLevel(Value(values, LevelKey, path)),
                IsStandby = values.ContainsKey(StandbyKey),
                Predecessor = values.GetValueOrDefault(PredecessorKey),
                IsTakingOver = values.ContainsKey(TakingOverKey),
                MayTakeStore = values.ContainsKey(MayTakeStoreKey),
            }
            : new NodeIdentity("", nodeId, directoryId, [])
            {
                Promises = values.TryGetValue(PromisesKey, out string? promises) ? Promises(promises, path) : [],
            };

        int ParseLevel(string text) =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int level)
            && level >= FeatureLevel.None && level <= newestLevel
                ? level
                : throw new StorageException(
                    $"{path} has {LevelKey} = {text}, this program speaks {FeatureLevel.Name} up to {newestLevel}");

        string CheckCluster(string cluster) => clusterId is null || clusterId == cluster
            ? cluster
            : throw new StorageException($"{path} has {ClusterKey} = {cluster}, but this node's cluster is {clusterId}");
    }

    /// <summary>The identity of a new directory.</summary>
    public static NodeIdentity Make(NodeId nodeId, string? clusterId, bool awaitsCluster, int level)
    {
        Guid directoryId = Guid.NewGuid();
        return awaitsCluster
            ? new NodeIdentity("", nodeId, directoryId, [])
            : new NodeIdentity(clusterId ?? NodeIdentity.NewClusterId(), nodeId, directoryId, [new MetadataVoter(nodeId, directoryId)])
            {
                Level = level,
            };
    }

    /// <summary>Replaces the file atomically.</summary>
    public static void Write(IDisk disk, string directory, NodeIdentity identity)
    {
        int format = identity.IsFormed ? NewestFormat : OldestFormat;
        StringBuilder text = new();
        text.Append($"{FormatKey}={format}\n{NodeKey}={identity.NodeId}\n{DirectoryKey}={identity.DirectoryId}\n");
        if (identity.IsFormed)
        {
            text.Append($"{ClusterKey}={identity.ClusterId}\n{VotersKey}={Text(identity.MetadataVoters)}\n");
            text.Append($"{LevelKey}={identity.Level}\n");
            if (identity.IsStandby) text.Append($"{StandbyKey}=true\n");
            if (identity.Predecessor is not null) text.Append($"{PredecessorKey}={identity.Predecessor}\n");
            if (identity.IsTakingOver) text.Append($"{TakingOverKey}=true\n");
            if (identity.MayTakeStore) text.Append($"{MayTakeStoreKey}=true\n");
        }
        else if (identity.Promises.Count > 0)
        {
            IEnumerable<string> promises = identity.Promises.Select(
                promise => $"{promise.Round} {promise.ClusterId} {promise.Proposer} {Text(promise.Voters)}");
            text.Append($"{PromisesKey}={string.Join(';', promises)}\n");
        }

        Replace(disk, directory, Name, text.ToString());
    }

    /// <summary>Writes a small file atomically and durably.</summary>
    public static void Replace(IDisk disk, string directory, string name, string text)
    {
        string path = Path.Combine(directory, name);
        using (IDiskFile file = disk.Open(path + ".tmp", DiskOpen.Replace))
        {
            file.Write(Encoding.UTF8.GetBytes(text), 0);
            file.Sync();
        }

        disk.Rename(path + ".tmp", path);
        disk.SyncDirectory(directory);
    }

    private static string Text(IReadOnlyList<MetadataVoter> voters) =>
        string.Join(',', voters.Select(voter => $"{voter.Id}:{voter.Directory}"));

    private static List<FoundingPromise> Promises(string text, string path)
    {
        List<FoundingPromise> promises = [];
        foreach (string promise in text.Split(';'))
        {
            string[] parts = promise.Split(' ');
            if (parts.Length != 4
                || !long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long round)
                || !Guid.TryParse(parts[2], out Guid proposer))
                throw new StorageException($"{path} has {PromisesKey} = {text}, which is not a list of ROUND CLUSTER DIRECTORY VOTERS");
            promises.Add(new FoundingPromise(round, parts[1], proposer, Voters(parts[3], PromisesKey, path)));
        }

        return promises;
    }

    private static List<MetadataVoter> Voters(string text, string key, string path)
    {
        List<MetadataVoter> voters = [];
        foreach (string voter in text.Split(','))
        {
            int colon = voter.IndexOf(':');
            if (colon < 0
                || !int.TryParse(voter.AsSpan(0, colon), NumberStyles.None, CultureInfo.InvariantCulture, out int id)
                || !Guid.TryParse(voter.AsSpan(colon + 1), out Guid directory))
                throw new StorageException($"{path} has {key} = {text}, which is not a list of NODE:DIRECTORY");
            voters.Add(new MetadataVoter(new NodeId(id), directory));
        }

        return voters;
    }

    /// <summary>Reads the KEY=VALUE lines of a small file.</summary>
    public static Dictionary<string, string> Parse(IDisk disk, string path)
    {
        using IDiskFile file = disk.Open(path, DiskOpen.Read);
        byte[] bytes = new byte[Math.Min(file.Length, 64 << 10)];
        int read = file.Read(bytes, 0);
        Dictionary<string, string> values = [];
        foreach (string line in Encoding.UTF8.GetString(bytes, 0, read).Split('\n'))
        {
            int equals = line.IndexOf('=');
            if (equals > 0 && line[0] != '#') values[line[..equals].Trim()] = line[(equals + 1)..].Trim();
        }

        return values;
    }

    private static string Value(Dictionary<string, string> values, string key, string path) =>
        values.TryGetValue(key, out string? value) ? value : throw new StorageException($"{path} lacks {key}");
}
