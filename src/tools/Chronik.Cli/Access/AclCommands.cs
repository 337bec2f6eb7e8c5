using System.CommandLine;
using Chronik.Admin;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary><c>chronik acl</c>: lists, adds and deletes ACLs.</summary>
internal static class AclCommands
{
    public static Command Create(Runner run) => new("acl", "Shows and changes what users may do, and explains refusals")
    {
        List(run),
        Add(run, AclPermission.Allow, "allow", "Allows a user something, such as: alice --producer --topic orders"),
        Add(run, AclPermission.Deny, "deny", "Denies a user something, whatever other ACLs allow"),
        Delete(run),
        AclCheckCommand.Create(run),
    };

    private static Command List(Runner run)
    {
        Argument<string?> user = new("USER") { Description = "Only the ACLs that apply to this user", Arity = ArgumentArity.ZeroOrOne };
        AclOptions options = new();
        Command command = new("list", "Lists all ACLs, or those that apply to a user or to resources") { user };
        run.SetAction(options.AddTo(command, hasOperations: false), async session =>
        {
            AclSelection selection = options.Read(session);
            string? principal = session.Get(user) is { } name ? PrincipalOf(name) : null;
            Show(session, (await AclChanges.ListAsync(session.Cluster)).Where(IsForUser).Where(selection.IsCoveredBy));

            bool IsForUser(AclRule rule) => principal is null || rule.Principal == principal || rule.Principal == AclRule.AnyUser;
        });
        return command;
    }

    private static Command Add(Runner run, AclPermission permission, string name, string description)
    {
        Argument<string> user = new("USER") { Description = "A user's name, or '*' for all users" };
        AclOptions options = new();
        Command command = new(name, description) { user };
        run.SetAction(options.AddTo(command), async session =>
        {
            string principal = PrincipalOf(session.Get(user));
            AclSelection selection = options.Read(session);
            selection.RequireComplete($"acl {name}");
            if (permission == AclPermission.Allow && selection.LacksGroup)
                throw new CommandException("--consumer needs --group. For a consumer without a group: --operation Read", ExitCodes.Usage);
            IReadOnlyList<AclRule> rules = selection.RulesFor(principal, permission);
            await AclChanges.CreateAsync(session.Cluster, rules);
            Show(session, rules);
            if (await UserNames.WarningAsync(session.Cluster, AclSets.NameOf(principal)) is { } warning)
                session.PrintNote($"warning: {warning}");
        });
        return command;
    }

    private static Command Delete(Runner run)
    {
        Argument<string> user = new("USER") { Description = "A user's name; '*' selects only the ACLs that name all users" };
        Option<bool> allow = new("--allow") { Description = "Only ACLs that allow" };
        Option<bool> deny = new("--deny") { Description = "Only ACLs that deny" };
        AclOptions options = new();
        Command command = new("delete", "Deletes the ACLs of a user: all, or those that the options name") { user, allow, deny, run.Yes };
        run.SetAction(options.AddTo(command), async session =>
        {
            AclPermission permission = (session.Get(allow), session.Get(deny)) switch
            {
                (true, false) => AclPermission.Allow,
                (false, true) => AclPermission.Deny,
                _ => AclPermission.Any,
            };
            AclFilter filter = new(Principal: PrincipalOf(session.Get(user)), Permission: permission);
            AclSelection selection = options.Read(session);
            AclRule[] rules = [.. (await AclChanges.ListAsync(session.Cluster, filter)).Where(selection.MatchesExactly)];
            if (rules.Length == 0)
                throw new CommandException(
                    $"no ACL matches. `{ShellCommand.LineWithName(["acl", "list"], session.Get(user))}` shows the user's.");
            await DeleteAsync(session, rules);
        });
        return command;
    }

    /// <summary>Deletes exactly the rules that the person has seen, also if others are added meanwhile.</summary>
    private static async Task DeleteAsync(Session session, AclRule[] rules)
    {
        IEnumerable<string> lines = rules.Select(AclWords.Describe);
        session.Confirm($"{string.Join('\n', lines)}\nDelete {Words.Count(rules.Length, "ACL")}?");
        IReadOnlyList<AclRule> deleted = await AclChanges.DeleteAsync(session.Cluster, rules.Select(AclChanges.FilterOf));
        if (session.Terminal.IsOutputRead) session.PrintSuccess($"Deleted {Words.Count(deleted.Count, "ACL")}:");
        Show(session, deleted);
    }

    private static string PrincipalOf(string user) => Principal.OfUser(UserNames.Read(user)).Text;

    private static void Show(Session session, IEnumerable<AclRule> rules) =>
        session.PrintResult<IReadOnlyList<AclRow>>([.. rules.Select(AclRows.Of)], AccessJson.Default.IReadOnlyListAclRow, AclRows.TableOf);
}
