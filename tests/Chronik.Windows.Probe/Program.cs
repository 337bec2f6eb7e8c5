using Chronik.Windows.Probe;

switch (args)
{
    case ["lose-a-broker"]:
        Console.WriteLine(await LostBroker.WriteAndReadAsync("tea"));
        return 0;
    case ["hold", string file]: // Keeps a file open until the input ends, as a virus scanner does for a moment.
        using (File.OpenHandle(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite))
        {
            Console.WriteLine("holding");
            Console.In.ReadToEnd();
        }

        return 0;
    default:
        Console.Error.WriteLine("usage: Chronik.Windows.Probe lose-a-broker | hold FILE");
        return 2;
}
