using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary>The options of <c>import plan</c> and <c>import run</c> for the topics that they create.</summary>
internal sealed class NewCopyOptions
{
    private readonly Option<short?> _replicas = new("--replicas", "-r")
    {
        Description = "The replicas of new topics (as at the source, but 3 for 2)",
        HelpName = "COUNT",
    };

    private readonly Option<string[]> _settings = new("--config", "-c")
    {
        Description = "A setting for new topics but _schemas, in place of the source's; may be repeated",
        HelpName = "KEY=VALUE",
    };

    private readonly Option<bool> _noAcls = new("--no-acls") { Description = "Do not copy the source's ACLs" };

    public NewCopyOptions(Command command)
    {
        command.Add(_replicas);
        command.Add(_settings);
        command.Add(_noAcls);
    }

    public CopyOptions Read(Session session) =>
        new(session.Get(_replicas), [.. (session.Get(_settings) ?? []).Select(ConfigCommand.Split)], CopiesAcls: !session.Get(_noAcls));
}
