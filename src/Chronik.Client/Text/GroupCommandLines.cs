namespace Chronik.Client;

/// <summary>The commands that a worker's errors ask an administrator to run for a group.</summary>
internal static class GroupCommandLines
{
    /// <summary>Lets a user read the group's settings.</summary>
    /// <param name="user">Null if it is unknown.</param>
    public static string AllowReading(string group, string? user) =>
        ShellCommand.LineWithName(["acl", "allow"], user ?? "USER", "--operation", "DescribeConfigs", "--group", group);

    public static string Configure(string group, IEnumerable<(string Name, string? Value)> settings) =>
        ShellCommand.Line(["group", "config", group, .. settings.Select(setting => $"{setting.Name}={setting.Value}")]);
}
