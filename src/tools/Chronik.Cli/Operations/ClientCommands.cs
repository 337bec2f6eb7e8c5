using System.CommandLine;
using System.Globalization;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary><c>chronik client</c>: shows who uses a cluster.</summary>
internal sealed class ClientCommands(ClusterCommands cluster, Terminal terminal)
{
    private const int RowsMax = 200; // What a node returns at most.

    public Command Create() => new("client", "Shows the clients of a cluster, and their load") { List() };

    private Command List()
    {
        Option<string> filter = new("--filter")
        {
            Description = "Only clients whose user, client id, host, software or version contains this text",
            HelpName = "TEXT",
        };
        Option<string> sort = new("--sort") { Description = $"{string.Join(", ", ClientPage.Orders)} (load)", HelpName = "ORDER" };
        sort.AcceptOnlyFromAmong(ClientPage.Orders);
        Option<int> limit = new("--limit")
        {
            Description = $"How many clients to show, up to {RowsMax}",
            HelpName = "N",
            DefaultValueFactory = _ => 50,
            CustomParser = given =>
            {
                string text = given.Tokens[0].Value;
                bool isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int rows);
                if (!isNumber || rows is < 1 or > RowsMax) given.AddError($"--limit {text}: must be a number from 1 to {RowsMax}");
                return rows;
            },
        };
        Option<bool> totals = new("--totals") { Description = "Show totals instead of the rates of the last 5 to 10 s" };
        Command command = new("list", "Lists the clients of all nodes, the busiest first") { filter, sort, limit, totals };
        return cluster.OverHttp(command, "client list", async (run, parsed) =>
        {
            bool showsTotals = cluster.Get(parsed, totals);
            ClientPage page = await run.ClientsAsync(cluster.Get(parsed, filter), cluster.Get(parsed, sort), cluster.Get(parsed, limit));
            foreach ((int node, string why) in page.Silent) terminal.Warn($"the clients of node {node} are missing: {why}");
            if (run.IsJson) await run.ShowAsync(page, ClusterJson.Default.ClientPage, _ => "");
            else Show(page, showsTotals);
            return ExitCodes.Done;
        });
    }

    private void Show(ClientPage page, bool showsTotals)
    {
        if (page is { Rows: [], Others: null } && terminal.IsOutputRead)
        {
            terminal.Text.WriteLine("No client was found.");
            return;
        }

        string per = showsTotals ? "" : "/S";
        Table table = new(
            "CLIENT ID", "USER", "HOST", "SOFTWARE", "KIND", "NODES", "CONNECTIONS", $"IN{per}", $"OUT{per}", $"REQUESTS{per}",
            $"ERRORS{per}", "LAST ERROR", "THROTTLED");
        foreach (ClientRow row in page.Rows)
        {
            string software = $"{row.Software} {row.Version}".Trim();
            table.Add([OrDash(row.ClientId), OrDash(row.User), row.Host, OrDash(software), row.Kind, .. CellsOf(row.Load, showsTotals)]);
        }

        if (page.Others is { } others) table.Add(["-", "-", "-", "-", "others", .. CellsOf(others, showsTotals)]);
        table.Write(terminal);
        if (page.Total > page.Rows.Count)
            terminal.Errors.WriteLine($"chronik: note: these are {page.Rows.Count} of {page.Total} clients; use --filter or --limit");
    }

    private string[] CellsOf(ClientLoad load, bool showsTotals)
    {
        ClientFigures figures = showsTotals ? load.Total : load.PerSecond;
        return
        [
            string.Join(',', load.Nodes), $"{load.Connections}", Bytes(figures.BytesIn), Bytes(figures.BytesOut), Number(figures.Requests),
            Number(figures.Errors), load.LastError?.Name ?? "-", PauseOf(load),
        ];
    }

    private static string PauseOf(ClientLoad load) => load.PauseSeconds switch
    {
        null => "-",
        0 => "yes",
        { } seconds => $"yes, {seconds} s left",
    };

    /// <summary>With a unit for people, and in bytes for programs.</summary>
    private string Bytes(double bytes) => terminal.IsOutputRead ? Words.Size(bytes) : Number(bytes);

    private static string Number(double value) => value.ToString("0.##", CultureInfo.InvariantCulture);

    private static string OrDash(string text) => text.Length > 0 ? text : "-";
}
