using System.CommandLine;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>The options with which <c>consume</c> reads a queue.</summary>
internal sealed class ShareGroupOptions
{
    private readonly Option<string?> _group = new("--share-group")
    {
        Description = "Work as a member of this share group: add its missing settings, and acknowledge each printed record",
    };

    private readonly Option<bool> _reject = new("--reject") { Description = "With --share-group: give each record up as failed" };
    private readonly Option<bool> _release = new("--release") { Description = "With --share-group and -n: give the records back" };
    private readonly Option<bool> _keep = new("--no-configure") { Description = "With --share-group: add no setting to the group" };

    public IEnumerable<Option> All => [_group, _reject, _release, _keep];

    /// <summary>Null without a share group.</summary>
    /// <param name="choosing">The options that choose records, which only the group may do.</param>
    /// <exception cref="CommandException">Options contradict each other.</exception>
    public string? GroupOf(Session session, string[] topics, Option[] choosing)
    {
        if (session.Get(_group) is not { } group)
        {
            Option? lone = Array.Find([_reject, _release, _keep], option => session.Get(option));
            return lone is null ? null : throw CommandException.Usage($"{lone.Name} needs --share-group");
        }

        if (topics.Length > 1) throw CommandException.Usage("--share-group reads one topic");
        return Array.Find(choosing, session.Has) is { } other
            ? throw CommandException.Usage($"--share-group and {other.Name}: the share group chooses the records")
            : group;
    }

    public bool ConfiguresGroup(Session session) => !session.Get(_keep);

    public JobAnswer AnswerOf(Session session) => (session.Get(_reject), session.Get(_release)) switch
    {
        (true, true) => throw CommandException.Usage("--reject and --release: choose one"),
        (true, _) => JobAnswer.Reject,
        (_, true) => JobAnswer.Return,
        _ => JobAnswer.Accept,
    };
}
