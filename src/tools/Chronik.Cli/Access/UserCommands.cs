using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary><c>chronik user</c>: lists, creates and deletes users, and changes their passwords.</summary>
internal static class UserCommands
{
    public static Command Create(Runner run) => new("user", "Lists, creates and deletes users, and changes passwords")
    {
        List(run), Add(run), Password(run), Delete(run),
    };

    private static Command List(Runner run)
    {
        Command command = new("list", "Lists the users that have a password");
        run.SetAction(command, async session => session.PrintResult(
            await UserChanges.ListAsync(session.Cluster), AccessJson.Default.IReadOnlyListScramAccount, accounts =>
            {
                Table table = new("USER", "MECHANISMS");
                foreach (ScramAccount account in accounts) table.Add(account.Name, string.Join(',', account.Mechanisms));
                return table;
            }));
        return command;
    }

    private static Command Add(Runner run)
    {
        Argument<string> user = new("NAME") { Description = "The name of the new user" };
        Option<string> file = Passwords.NewOption();
        Option<string> mechanism = Mechanism("both");
        Command command = new("create", "Creates a user, and asks for the password") { user, file, mechanism };
        run.SetAction(command, async session =>
        {
            string name = UserNames.Read(session.Get(user));
            string[]? mechanisms = MechanismsOf(session.Get(mechanism));
            if (name == AclRule.AnyName) throw new CommandException("in ACLs, * means every user. Choose another name.", ExitCodes.Usage);
            if (await UserChanges.FindAsync(session.Cluster, name) is not null)
                throw new CommandException($"{name}: this user exists already. `chronik user password` changes a password.");
            string password = Passwords.Read(session.Terminal, name, session.Get(file), isNew: true);
            await UserChanges.SetPasswordAsync(session.Cluster, name, password, mechanisms);
            session.PrintSuccess($"{name} is created");
            if (session.Terminal.IsOutputRead)
                session.PrintSuccess(
                    $"With ACLs, give it access: {ShellCommand.LineWithName(["acl", "allow"], name, "--producer", "--topic", "TOPIC")}");
        });
        return command;
    }

    private static Command Password(Runner run)
    {
        Argument<string> user = new("NAME") { Description = "The name of a user" };
        Option<string> file = Passwords.NewOption();
        Option<string> mechanism = Mechanism("those that the user has");
        Command command = new("password", "Changes a password. The old one stops working for new logins.") { user, file, mechanism };
        run.SetAction(command, async session =>
        {
            string name = UserNames.Read(session.Get(user));
            IReadOnlyList<string>? chosen = MechanismsOf(session.Get(mechanism));
            ScramAccount account = await UserChanges.FindAsync(session.Cluster, name) ?? throw UserChanges.Missing(name);
            IReadOnlyList<string> mechanisms = chosen ?? account.Mechanisms;
            string password = Passwords.Read(session.Terminal, name, session.Get(file), isNew: true);
            await UserChanges.SetPasswordAsync(session.Cluster, name, password, mechanisms);
            session.PrintSuccess($"{name} has a new password for {string.Join(" and ", mechanisms)}");
            foreach (string lost in account.Mechanisms.Except(mechanisms)) session.PrintSuccess($"{name} can no longer log in with {lost}");
        });
        return command;
    }

    private static Command Delete(Runner run)
    {
        Argument<string[]> users = new("NAME") { Description = "The names of users", Arity = ArgumentArity.OneOrMore };
        Command command = new("delete", "Deletes users. Their ACLs, tokens and open connections stay.") { users, run.Yes };
        run.SetAction(command, async session =>
        {
            string[] names = [.. session.Get(users).Select(UserNames.Read).Distinct()];
            session.Confirm($"Delete the {(names.Length == 1 ? "user" : "users")} {string.Join(", ", names)}?");
            List<string> refusals = [];
            foreach (string name in names)
            {
                try
                {
                    await DeleteAsync(session, name);
                }
                catch (ClientException e) when (e.Error != KafkaError.None)
                {
                    refusals.Add(e.Message);
                }
            }

            CommandException.ThrowIfAny(refusals);
        });
        return command;
    }

    private static async Task DeleteAsync(Session session, string name)
    {
        int rules = await CountRulesAsync(session.Cluster, name);
        await UserChanges.DeleteAsync(session.Cluster, name);
        session.PrintSuccess($"{name} is deleted");
        if (rules == 0) return;
        session.PrintNote(
            $"{name} still has {Words.Count(rules, "ACL")}, which a new user of this name would get. "
            + $"To delete them: {ShellCommand.LineWithName(["acl", "delete"], name)}");
    }

    /// <summary>Returns 0 if the broker refuses, as it does when its ACLs are off.</summary>
    private static async Task<int> CountRulesAsync(KafkaCluster cluster, string name)
    {
        try
        {
            return (await AclChanges.ListAsync(cluster, new AclFilter(Principal: AclSets.PrincipalOf(name)))).Count;
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            return 0;
        }
    }

    private static Option<string> Mechanism(string otherwise) => new("--mechanism")
    {
        Description = $"Allow only {UserChanges.Sha512}, or only {UserChanges.Sha256} ({otherwise})",
        HelpName = "NAME",
    };

    private static string[]? MechanismsOf(string? given) => given?.ToUpperInvariant() switch
    {
        null => null,
        (UserChanges.Sha512 or UserChanges.Sha256) and string known => [known],
        _ => throw new CommandException($"--mechanism {given}: must be {UserChanges.Sha512} or {UserChanges.Sha256}", ExitCodes.Usage),
    };
}
