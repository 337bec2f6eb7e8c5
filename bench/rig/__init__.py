"""What the rows and scripts measure with: brokers, clients, disks and illnesses."""
