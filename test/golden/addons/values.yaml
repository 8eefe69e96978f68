podLabels: {team: platform}
