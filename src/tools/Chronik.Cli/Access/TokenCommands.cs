using System.Buffers.Text;
using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary><c>chronik token</c>: manages delegation tokens. A token's HMAC is its password.</summary>
internal static class TokenCommands
{
    public static Command Create(Runner run) => new("token", "Manages delegation tokens, with which programs log in for a user")
    {
        List(run), Add(run), Renew(run), Expire(run),
    };

    private static Command List(Runner run)
    {
        Option<string> owner = new("--owner") { Description = "Only the tokens of this user", HelpName = "USER" };
        Option<bool> secrets = new("--show-hmac") { Description = "Also show each token's password" };
        Command command = new("list", "Lists the tokens that you may see") { owner, secrets };
        run.SetAction(command, async session =>
        {
            string? principal = session.Get(owner) is { } user ? AclSets.PrincipalOf(user) : null;
            IReadOnlyList<TokenInfo> tokens = await TokenChanges.ListAsync(session.Cluster);
            Show(session, tokens.Where(token => principal is null || token.Owner == principal), session.Get(secrets));
        });
        return command;
    }

    private static Command Add(Runner run)
    {
        Option<string> owner = new("--owner") { Description = "The user for whom the token logs in (you)", HelpName = "USER" };
        Option<string[]> renewers = new("--renewer")
        {
            Description = "Another user who may renew and expire the token; may be repeated",
            HelpName = "USER",
        };
        Option<string> lifetime = Duration("--lifetime", "No renewal extends the token beyond this time, such as 7d (the broker's limit)");
        Command command = new("create", "Creates a token, and shows its password, the HMAC") { owner, renewers, lifetime };
        run.SetAction(command, async session =>
        {
            TokenInfo token = await TokenChanges.CreateAsync(
                session.Cluster, session.Get(owner) is { } user ? UserNames.Read(user) : null,
                [.. (session.Get(renewers) ?? []).Select(UserNames.Read)], MillisecondsOf(session, lifetime));
            Show(session, [token], hasHmac: true);
        });
        return command;
    }

    private static Command Renew(Runner run)
    {
        Argument<string?> id = Id();
        Option<string> file = HmacFile();
        Option<string> period = Duration("--for", "How long the token works from now on, such as 12h (the broker's limit)");
        Command command = new("renew", "Lets a token work longer") { id, file, period };
        run.SetAction(command, async session =>
        {
            long periodMs = MillisecondsOf(session, period);
            byte[] hmac = await HmacAsync(session, session.Get(id), session.Get(file));
            ShowExpiry(session, await TokenChanges.RenewAsync(session.Cluster, hmac, periodMs));
        });
        return command;
    }

    private static Command Expire(Runner run)
    {
        Argument<string?> id = Id();
        Option<string> file = HmacFile();
        Option<string> period = Duration("--in", "How long the token still works, such as 10m (not at all)");
        Command command = new("expire", "Ends a token") { id, file, period, run.Yes };
        run.SetAction(command, async session =>
        {
            long periodMs = MillisecondsOf(session, period);
            byte[] hmac = await HmacAsync(session, session.Get(id), session.Get(file));
            session.Confirm("Expire the token?");
            ShowExpiry(session, await TokenChanges.ExpireAsync(session.Cluster, hmac, periodMs));
        });
        return command;
    }

    private static Argument<string?> Id() =>
        new("ID") { Description = "The token's id; without it, the command asks for the HMAC", Arity = ArgumentArity.ZeroOrOne };

    private static Option<string> HmacFile() => Passwords.NewOption("token's HMAC");

    private static Option<string> Duration(string name, string description) => new(name) { Description = description, HelpName = "TIME" };

    private static long MillisecondsOf(Session session, Option<string> option)
    {
        if (session.Get(option) is not { } text) return TokenChanges.Default;
        bool hasUnit = text.Length > 0 && char.IsAsciiLetter(text[^1]);
        return hasUnit && HoconUnits.Duration(text) is { TotalMilliseconds: >= 1 } time
            ? (long)time.TotalMilliseconds
            : throw new CommandException($"{option.Name} {text}: must be a time above 0, such as 30m, 12h or 7d", ExitCodes.Usage);
    }

    // No error message prints the id, because the user may have typed the secret HMAC in its place.
    private static async Task<byte[]> HmacAsync(Session session, string? id, string? file)
    {
        if (id is null)
        {
            string text = Passwords.Read(session.Terminal, "the token (its HMAC)", file, isNew: false);
            return Base64.IsValid(text) ? Convert.FromBase64String(text)
                : throw new CommandException("this is not a token's HMAC, which is Base64 text", ExitCodes.Usage);
        }

        if (file is not null) throw new CommandException($"give either the token's id or {Passwords.Option}", ExitCodes.Usage);
        return (await TokenChanges.ListAsync(session.Cluster)).FirstOrDefault(token => token.Id == id)?.Hmac
            ?? throw new CommandException("no token has this id. `chronik token list` shows those that you may see.");
    }

    private static string TimeOf(Session session, long timestamp) =>
        LocalTime.Format(timestamp, session.Terminal.IsOutputRead && !session.IsJson);

    private static void ShowExpiry(Session session, long timestamp) =>
        session.PrintResult(new TokenExpiry(TimeOf(session, timestamp)), AccessJson.Default.TokenExpiry, expiry =>
        {
            Table table = new("EXPIRES");
            table.Add(expiry.Expires);
            return table;
        });

    private static void Show(Session session, IEnumerable<TokenInfo> tokens, bool hasHmac)
    {
        IReadOnlyList<TokenRow> rows =
        [
            .. tokens.Select(one => new TokenRow(
                one.Id, one.Owner, one.Renewers, TimeOf(session, one.IssuedMs), TimeOf(session, one.ExpiresMs), TimeOf(session, one.MaxMs),
                hasHmac ? Convert.ToBase64String(one.Hmac) : null)),
        ];
        string[] headings = ["ID", "OWNER", "RENEWERS", "EXPIRES", "RENEWABLE UNTIL"];
        Table table = new(hasHmac ? [.. headings, "HMAC"] : headings);
        foreach (TokenRow row in rows)
        {
            string renewers = row.Renewers.Count > 0 ? string.Join(',', row.Renewers) : "-";
            string[] cells = [row.Id, row.Owner, renewers, row.Expires, row.RenewableUntil];
            table.Add(row.Hmac is null ? cells : [.. cells, row.Hmac]);
        }

        session.PrintResult(rows, AccessJson.Default.IReadOnlyListTokenRow, _ => table);
    }
}
