namespace Chronik.Server.Configuration;

/// <summary>Keeps a broker from starting in the wrong folder: in Kafka's, or in another user's.</summary>
internal static class DataFolder
{
    // Every data folder has this file from the beginning.
    private const string IdentityFile = "chronik.properties";
    private const string KafkaIdentityFile = "meta.properties";

    /// <summary>The folder as the user named it. Kafka's log.dirs may name several.</summary>
    /// <exception cref="ChronikStartException">None is named, or log.dirs still names the folder of a Kafka broker.</exception>
    public static string Read(ConfigurationLayers layers)
    {
        const string Key = "chronik.data";
        ConfigurationLayers.Entry entry = layers.Get(Key);
        string?[] folders = entry.IsByAlias ? [.. ListText.Items(entry.Text)] : [entry.Value.Text];
        if (folders is not [{ } folder, ..] || string.IsNullOrWhiteSpace(folder)) throw layers.InvalidValue(Key, "must be a folder");
        if (folders.Length > 1) layers.Warnings.Add("log.dirs names several folders, of which this broker uses only the first");

        // Kafka refuses a log directory with unknown folders in it, so the user could not return to Kafka after this start.
        if (entry.IsByAlias && File.Exists(Path.Combine(folder, KafkaIdentityFile)) && !HasData(folder))
            throw layers.InvalidValue(Key,
                "is the folder of a Kafka broker, whose files this one cannot read: name another with --data DIR");
        return folder;
    }

    /// <summary>
    /// Checks that the folders of all partitions can be listed. Otherwise, each actor that opens another user's folder later would only log
    /// a stack trace.
    /// </summary>
    /// <exception cref="ChronikStartException">A partition's folder cannot be read.</exception>
    public static void RequireReadable(string folder)
    {
        DirectoryInfo logs = new(Path.Combine(folder, "logs"));
        try
        {
            if (!logs.Exists) return;
            foreach (DirectoryInfo partition in logs.EnumerateDirectories("*-*")) _ = partition.EnumerateFiles().Any();
        }
        catch (UnauthorizedAccessException e)
        {
            throw new ChronikStartException($"chronik.data = {folder}: {e.Message}", e);
        }
        catch (IOException)
        {
            // The storage reports other failures, and knows which of them it survives.
        }
    }

    public static bool HasData(string folder) => File.Exists(Path.Combine(folder, IdentityFile));
}
